#pragma once

// A mesh among others: what this node tells the fabric's backbone of its mesh, and where names of other meshes are.
//
// Rules
//  1. Members of type kGatewayType are the mesh's gateways; who of them is on duty, each member computes from its
//     directory (fabric/duty.hpp). So a name of another mesh can be asked about by every member, gateway or not.
//  2. What is said of the mesh is what the directory says, of this node, too: then all gateways say the same.
//  3. Gateways of other meshes are remembered, and tried at random while the backbone's topic has no neighbour. The
//     fabric's seeds are tried for ever.
//  4. Of a closed mesh its gateways say who closed it and show their tickets, and not how many members it has.

#include <optional>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "directory/directory.hpp"
#include "fabric/backbone.hpp"
#include "fabric/resolver.hpp"
#include "node/node_types.hpp"
#include "paths/remembered.hpp"
#include "services/common/credentials.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {

class MeshFabric : private fabric::Members {
public:
    // All outlive this.
    MeshFabric(const node::MeshConfig& config, const directory::Directory& directory, Credentials& admission,
               const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);

    // The directory changed, or may have.
    void refresh(base::TimePoint now, fabric::Effects& out);
    void remember_gateways(std::string_view mesh, base::TimePoint now);

    // An id of the own mesh.
    [[nodiscard]] fabric::Outcome find(const base::EndpointId& id, base::TimePoint now) const;

    [[nodiscard]] const base::TopicId& topic() const { return topic_; }
    [[nodiscard]] fabric::Backbone& backbone() { return backbone_; }
    [[nodiscard]] const fabric::Backbone& backbone() const { return backbone_; }
    [[nodiscard]] fabric::Resolver& resolver() { return resolver_; }
    [[nodiscard]] const fabric::Resolver& resolver() const { return resolver_; }
    // Of the backbone's topic: neighbours or none.
    void set_connectivity(paths::Connectivity connectivity, base::TimePoint now);
    // Gateways of other meshes to join the topic through.
    void try_remembered(base::TimePoint now, std::vector<paths::TryRemembered>& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // At the start: gateways that a former incarnation knew; and those to keep for the next one.
    void restore(const std::vector<paths::KnownPeer>& gateways, base::TimePoint now);
    [[nodiscard]] std::vector<paths::KnownPeer> known_gateways(base::TimePoint now) const;

private:
    fabric::Lookup lookup(const wire::NameParts& name, base::TimePoint now) override;
    [[nodiscard]] fabric::Candidate candidate(const base::EndpointId& id, base::TimePoint now) const;
    [[nodiscard]] fabric::OwnFacts facts() const;

    const directory::Directory& directory_;
    const Credentials& admission_;
    base::TopicId topic_;
    fabric::Backbone backbone_;
    fabric::Resolver resolver_;
    paths::RememberedPeers remembered_;
    paths::Connectivity connectivity_ = paths::Connectivity::isolated;
};

}  // namespace grapevine::services

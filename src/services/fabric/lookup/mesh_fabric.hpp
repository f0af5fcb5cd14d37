#pragma once

// Connects the backbone (services/fabric/core/backbone.hpp) and the resolver (services/fabric/core/resolver.hpp) to the
// directory of this node's mesh.
//
// Rules
//  1. The members of type kGatewayType are the mesh's gateways. Every member computes from its directory which are on
//     duty (services/fabric/core/duty.hpp), so every member can look up names in other meshes.
//  2. A mesh's summary is made only from the directory, even for this node, so all its gateways send the same.
//  3. The gateways of other meshes are remembered, and tried at random while the backbone has no neighbour. The
//     fabric's seeds are tried for ever.
//  4. The summary of a closed mesh holds its authority and the gateway's admission ticket, but no member counts.

#include <optional>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/node/contacts.hpp"
#include "kernel/node/node_types.hpp"
#include "net/paths/remembered.hpp"
#include "services/common/credentials.hpp"
#include "services/fabric/core/backbone.hpp"
#include "services/fabric/core/resolver.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {

class MeshFabric : private fabric::Members {
public:
    // Arguments passed by reference must outlive this object.
    MeshFabric(const node::MeshConfig& config, const directory::Directory& directory, const node::Contacts& contacts,
               Credentials& admission, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);

    // Call whenever the directory may have changed.
    void refresh(base::TimePoint now, fabric::Effects& out);
    void remember_gateways(std::string_view mesh, base::TimePoint now);

    // Looks up an id in this node's mesh.
    [[nodiscard]] fabric::Outcome find(const base::EndpointId& id, base::TimePoint now) const;

    [[nodiscard]] const base::SwarmId& swarm() const { return swarm_; }
    [[nodiscard]] fabric::Backbone& backbone() { return backbone_; }
    [[nodiscard]] const fabric::Backbone& backbone() const { return backbone_; }
    [[nodiscard]] fabric::Resolver& resolver() { return resolver_; }
    [[nodiscard]] const fabric::Resolver& resolver() const { return resolver_; }
    // Sets whether the backbone swarm has any neighbours.
    void set_connectivity(paths::Connectivity connectivity, base::TimePoint now);
    // Gateways of other meshes to join the swarm through.
    void try_remembered(base::TimePoint now, std::vector<paths::TryRemembered>& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Load and save the gateways that are remembered across restarts.
    void restore(const std::vector<paths::KnownPeer>& gateways, base::TimePoint now);
    [[nodiscard]] std::vector<paths::KnownPeer> known_gateways(base::TimePoint now) const;

private:
    fabric::Lookup lookup(const wire::NameParts& name, base::TimePoint now) override;
    [[nodiscard]] fabric::Candidate candidate(const base::EndpointId& id, base::TimePoint now) const;
    [[nodiscard]] fabric::OwnFacts facts() const;

    const directory::Directory& directory_;
    const node::Contacts& contacts_;
    const Credentials& admission_;
    base::SwarmId swarm_;
    fabric::Backbone backbone_;
    fabric::Resolver resolver_;
    paths::RememberedPeers remembered_;
    paths::Connectivity connectivity_ = paths::Connectivity::isolated;
};

}  // namespace grapevine::services

#pragma once

// The *backbone* is a gossip swarm on which gateways broadcast signed summaries of their meshes. This class sends the
// summary of the own mesh while this node is on duty, and collects those of the other meshes in the fabric. A *sibling*
// is another gateway of the own mesh.
//
// Rules
//  1. Only gateways on duty (duty.hpp) join the swarm. announcer.hpp decides when they send.
//  2. A summary is accepted only if it is for this fabric, is newer than its signer's last one, names its signer among
//     the gateways, and has a valid signature. The cheap checks come first. Refusals are counted by cause.
//  3. The higher sequence number wins. The first one is the wall time at the start. A node that sees its own signature
//     on an equal or higher number jumps above it and sends again. A neighbour that sends an outdated summary of its
//     own is sent its newest one, because it may have restarted with a slow clock. Staleness is judged only by the
//     receiver's monotonic clock.
//  4. The summary of a closed mesh needs an admission ticket from the authority that is pinned for that mesh, or else
//     was seen first. Unless the mesh is pinned, a vouched gateway of it (mesh_table.hpp) may introduce another
//     authority; meanwhile the tickets of both are accepted. A mesh that was first seen as open stays open while it is
//     known. Pin the authority to prevent that.
//  5. mesh_table.hpp has the rules of storage and eviction.
//  6. This node repeats its summary for a new or restarted gateway, and for a neighbour that no summary names, because
//     the next refresh may be a minute away. Others cannot tell that a gateway has restarted if it has never sent a
//     summary. So a gateway that has heard of no mesh when the greetings are over sends one, as a new incarnation.
//  7. Summaries of the own mesh are processed too. They suppress our own, and one from an unknown gateway shows that
//     the mesh is partitioned (OwnMeshElsewhere).
//  8. A seed that is neither a sibling nor named in a summary is tried for ever. Otherwise the swarm could stay
//     partitioned, since every gateway has neighbours in its own part.
//  9. A summary is passed on only if its signature and its ticket hold, and it contradicts no pin. One that only
//     contradicts what was heard first is passed on, because a gateway further on may know better.
//
// The bounds are in BackboneConfig, and each has a counter. `from` is the neighbour that forwarded a summary. The key,
// the Rng and the objects in the configuration must outlive the backbone. Call on_deadline at next_deadline. A node
// that goes off duty keeps the summaries until they are stale.

#include <optional>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "services/fabric/core/announcer.hpp"
#include "services/fabric/core/fabric_types.hpp"
#include "services/fabric/core/mesh_table.hpp"
#include "services/fabric/core/routes.hpp"

namespace grapevine::fabric {

class Backbone : public Routes {
public:
    // The fabric and mesh in `config` must be valid names.
    Backbone(BackboneConfig config, const base::SecretKey& key, base::Rng& rng);
    Backbone(const Backbone&) = delete;
    Backbone& operator=(const Backbone&) = delete;

    // Passes in the current state of our mesh, which may be unchanged. Names must be valid.
    void set_own(const OwnFacts& facts, base::TimePoint now, Effects& out);
    // Replaces the pins of other meshes and removes originators that contradict them. Returns false if unchanged.
    bool set_pins(std::vector<Pin> pins, base::TimePoint now, Effects& out);
    // Checks whether a summary may be forwarded. An invalid one is counted as refused.
    [[nodiscard]] Validity validate(base::ByteView envelope);
    void on_summary(const base::EndpointId& from, base::ByteView envelope, base::TimePoint now, Effects& out);
    // Call when the backbone's swarm has a new neighbour.
    void on_neighbor_up(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    void on_deadline(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool on_duty() const override { return announcer_.on_duty(); }
    [[nodiscard]] std::vector<wire::EndpointAddr> siblings() const override;
    std::vector<Side> route(std::string_view mesh, base::TimePoint now) override;
    [[nodiscard]] Authorities authorities(std::string_view mesh) const override;

    // Returns up to kBootstrapMax peers for joining the swarm: seeds, siblings and other known gateways.
    [[nodiscard]] std::vector<wire::EndpointAddr> bootstrap() const;
    // Other meshes, sorted by name.
    [[nodiscard]] std::vector<MeshRow> snapshot(base::TimePoint now) const;
    [[nodiscard]] const MeshTable& table() const { return table_; }
    [[nodiscard]] wire::Sequence sequence() const { return announcer_.sequence(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const BackboneConfig& config() const { return config_; }

private:
    void refuse(const base::EndpointId& from, Refusal refusal, Effects& out);
    [[nodiscard]] base::VerificationMemo* memo() { return config_.verified != nullptr ? config_.verified : &memo_; }
    [[nodiscard]] std::vector<wire::EndpointAddr> seeds() const;
    [[nodiscard]] bool contradicts_pin(const wire::Summary& summary) const;
    [[nodiscard]] std::optional<Refusal> verify(const wire::SignedSummary& heard) const;
    void remind(const base::EndpointId& neighbor, base::TimePoint now, Effects& out);
    void emit_due(base::TimePoint now, Effects& out);
    void retry_seeds(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<Refusal> screen(base::ByteView envelope, const wire::SummaryPeek& seen,
                                                base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> judge(const wire::SignedSummary& heard) const;
    [[nodiscard]] bool may_name_its_authority(const wire::SignedSummary& heard) const;
    void accept_own(const base::EndpointId& from, const wire::Summary& summary, base::TimePoint now, Effects& out);
    void accept(const wire::SignedSummary& heard, base::TimePoint now, Effects& out);
    void accept_sibling(const wire::SignedSummary& heard, base::TimePoint now, Effects& out);
    void ask_for_greetings(base::TimePoint now);
    void tell_gone(const std::string& mesh, GoneCause cause, Effects& out);

    BackboneConfig config_;
    base::EndpointId self_;
    Counters counters_;
    Announcer announcer_;
    MeshTable table_;
    base::SwarmId swarm_;
    base::VerificationMemo memo_{16};            // Saves on_summary() from repeating the signature check of validate().
    base::Bytes said_;                           // This node's last envelope.
    std::vector<base::EndpointId> joined_with_;  // The siblings of the last JoinBackbone.
    std::optional<base::TimePoint> seeds_at_;    // When to retry the seeds; absent if off duty or there are none.
    base::Duration seeds_wait_{};
    bool has_met_ = false;  // Had a neighbour on the swarm.
    std::optional<base::TimePoint> greeted_by_;
};

}  // namespace grapevine::fabric

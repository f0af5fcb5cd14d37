#pragma once

// The meshes of a fabric as their gateways tell them: what this node says of its own mesh while it is on duty, and what
// it heard of others.
//
// Rules, with their reasons:
//  1. Only gateways on duty (duty.hpp) subscribe to the topic and speak there; announcer.hpp has when.
//  2. A summary counts only if its signature holds, it is of this fabric, it is newer than what is known of its signer,
//     and the signer names itself among the gateways: a gateway speaks for its mesh, nobody else. What is cheap to
//     check comes before the signature. All else is refused and counted by cause.
//  3. The larger sequence wins, whatever any clock says. The first one is the wall time of the start; hearing its own
//     signature on a sequence not below its own, this node jumps above it and speaks again. So a neighbour that
//     hands over an outdated summary of its own is reminded of its newest one: it may have restarted with its clock
//     behind, and would else not be heard until its grave is gone. Staleness is judged by the receiver's monotonic time
//     alone.
//  4. A closed mesh's summary counts only with a ticket of the authority that is pinned for that mesh, or else was seen
//     first. A gateway that speaks for the mesh already, or is named by one that does, may name another authority: so a
//     mesh changes it, gateway by gateway, and meanwhile the tickets of both count. Where a mesh was first heard of as
//     an open one, it stays open, for as long as it is known: whoever must be sure pins the authority.
//  5. What is kept, and who gives way when a table is full, is mesh_table.hpp's.
//  6. A summary that names a gateway which is new here, or whose signer was started again, makes this node say its own
//     again, and so does a neighbour on the topic that nobody named: they have heard nothing yet, and a refresh may be
//     a minute away.
//     A gateway that others have named, but that has never spoken, is not known to have been started again. So one that
//     has heard of no mesh by the time of the last greeting speaks once as if in another incarnation.
//  7. Summaries of the own mesh are heard, too: they spare this node its own words, and those of gateways that this
//     part of the mesh does not know tell that the mesh is split (OwnMeshElsewhere).
//  8. A seed that is neither a fellow nor named by any summary is tried for ever: a topic can fall into parts, the
//     gateways of one mesh in a part of their own for example, and none of them would notice, having neighbours.
//
// Bounds are in BackboneConfig; each has a counter. `from` is the neighbour that handed a summary on. The key, the Rng
// and what the configuration points to outlive the backbone. Nothing here sets a timer: call on_deadline at
// next_deadline. A node that goes off duty keeps what it heard until that is stale.

#include <optional>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "fabric/announcer.hpp"
#include "fabric/fabric_types.hpp"
#include "fabric/mesh_table.hpp"
#include "fabric/routes.hpp"

namespace grapevine::fabric {

class Backbone : public Routes {
public:
    // Fabric and mesh are valid names.
    Backbone(BackboneConfig config, const base::SecretKey& key, base::Rng& rng);
    Backbone(const Backbone&) = delete;
    Backbone& operator=(const Backbone&) = delete;

    // What the own directory knows now, also when nothing changed. Names are valid.
    void set_own(const OwnFacts& facts, base::TimePoint now, Effects& out);
    void on_summary(const base::EndpointId& from, base::ByteView envelope, base::TimePoint now, Effects& out);
    // The topic has a new neighbour.
    void on_neighbor_up(const base::EndpointId& peer, base::TimePoint now, Effects& out);
    void on_deadline(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool on_duty() const override { return announcer_.on_duty(); }
    [[nodiscard]] std::vector<wire::EndpointAddr> fellows() const override;
    std::vector<Side> route(std::string_view mesh, base::TimePoint now) override;
    [[nodiscard]] Authorities authorities(std::string_view mesh) const override;

    // Through whom the topic can be joined: seeds, fellows, and gateways that were heard of. At most kBootstrapMax.
    [[nodiscard]] std::vector<wire::EndpointAddr> bootstrap() const;
    // Other meshes, sorted by name.
    [[nodiscard]] std::vector<MeshRow> snapshot(base::TimePoint now) const;
    [[nodiscard]] const MeshTable& table() const { return table_; }
    [[nodiscard]] wire::Sequence sequence() const { return announcer_.sequence(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const BackboneConfig& config() const { return config_; }

private:
    void refuse(const base::EndpointId& from, Refusal refusal, Effects& out);
    void remind(const base::EndpointId& neighbor, base::TimePoint now, Effects& out);
    void emit_due(base::TimePoint now, Effects& out);
    void retry_seeds(base::TimePoint now, Effects& out);
    [[nodiscard]] std::optional<Refusal> screen(base::ByteView envelope, const wire::SummaryPeek& seen,
                                                base::TimePoint now) const;
    [[nodiscard]] std::optional<Refusal> judge(const wire::SignedSummary& heard) const;
    [[nodiscard]] bool may_name_its_authority(const wire::SignedSummary& heard) const;
    void accept_own(const base::EndpointId& from, const wire::Summary& summary, base::TimePoint now, Effects& out);
    void accept(const wire::SignedSummary& heard, base::TimePoint now, Effects& out);
    void accept_fellow(const wire::SignedSummary& heard, base::TimePoint now, Effects& out);
    void ask_for_greetings(base::TimePoint now);
    void tell_gone(const std::string& mesh, GoneCause cause, Effects& out);

    BackboneConfig config_;
    base::EndpointId self_;
    Counters counters_;
    Announcer announcer_;
    MeshTable table_;
    base::TopicId topic_;
    base::Bytes said_;                           // This node's last envelope.
    std::vector<base::EndpointId> joined_with_;  // The fellows of the last JoinBackbone.
    std::optional<base::TimePoint> seeds_at_;    // When to look after the seeds; absent off duty, or without any.
    base::Duration seeds_wait_{};
    bool has_met_ = false;  // Had a neighbour on the topic.
    std::optional<base::TimePoint> greeted_by_;
};

}  // namespace grapevine::fabric

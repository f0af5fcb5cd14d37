#pragma once

// Spreads the records of a closed mesh (services/admission/core/records.hpp), and keeps them over a restart.
//
// Rules
//  1. A record that begins at this node is broadcast on the mesh's swarm.
//  2. On each new session, members compare fingerprints and send what the other lacks
//     (services/admission/wire/admission_messages.hpp). That repairs what gossip has missed. A node that learns
//     something this way offers it to its neighbours. A node also asks its neighbours for an offer when it may have
//     missed something on a session that goes on: a leaf when it attaches, and any node after a revocation, a
//     peering or a further authority, which change whose records it takes.
//  3. Gateways offer what their mesh has decided about its own members to a gateway of each peered mesh: at each
//     change, and every kOfferEvery. So a removed node cannot visit either. They go on when this mesh ends the peering,
//     because the other may still admit its nodes.
//  4. A gateway that starts, or learns of a peering, asks for such an offer: records are taken only while there is a
//     peering. Otherwise a node without records sends nothing.
//  5. A node that was restored from a backup *catches up* before it signs tickets, forwards, applies access rules or
//     exchanges events. The members that come may all be removed ones, or may have missed a removal, and neither would
//     say so. So no count of them ends the wait, but only the operator (finish_restore()).
//  6. So does a node whose saved records are damaged.
//  7. A node that trusts two authorities also asks for former records, whatever the fingerprints say. It may be the
//     last one that trusts the old authority, and may have missed removals by it.

#include <map>
#include <string>

#include "services/admission/admission.hpp"
#include "services/admission/store.hpp"
#include "services/common/lookups.hpp"

namespace grapevine::services {

// The saved form of the records. In postcard, after a checksum: version u8 · list of (learned u64, envelope).
using StoredRecords = std::vector<std::pair<base::WallTime, base::Bytes>>;
base::Result<StoredRecords> decode_stored_records(base::ByteView bytes);

class RecordExchange final : public node::Service {
public:
    static constexpr base::Duration kOfferEvery = std::chrono::minutes(10);
    // After a failure the pause doubles. It stops at the second value if a present peer may lack a removal.
    static constexpr base::Duration kOfferAgainMin = std::chrono::seconds(1), kOfferAgainMax = std::chrono::seconds(15);

    RecordExchange(const node::Context& context, node::Overlay& overlay, Admission& admission, const Lookups& lookups,
                   ReportAdmission report);

    // Accepts a locally signed record, saves it and broadcasts it. An already known record is not an error.
    base::Status publish(base::ByteView envelope, base::TimePoint now);
    // Like publish(), but the record is saved a moment later, together with others. Returns whether it is new.
    base::Result<bool> spread(base::ByteView envelope, base::TimePoint now);
    // Stops catching up. Does nothing if this node is not.
    void finish_restore(base::TimePoint now);

private:
    struct Offer {
        std::string own_mesh;    // As in wire::OfferRecords.
        std::string other_mesh;  // The peer's mesh; empty if it is ours.
        bool wants_offer = false;
        std::uint64_t round = 0;
    };
    // What is to follow the open offer to a member.
    struct Next {
        bool is_due = false, wants_offer = false;
    };
    // The next offer to a peered mesh.
    struct Due {
        base::TimePoint at{};
        base::Duration pause{};
        bool wants_offer = false;
        std::uint64_t round = 0;  // Counts the reasons for an offer. One that began before the last does not count.
    };

    void on_start() override;
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_leave() override;
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const override;
    void on_peer_up(const node::Peer& peer, base::TimePoint now, node::Work& work) override;
    void on_directory_changed(const directory::Effects& changes) override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                          base::TimePoint now, node::Work& work) override;
    [[nodiscard]] bool takes_gossip(std::uint8_t kind) const override {
        return kind == wire::kMeshRecordKind || kind == wire::kAdmissionTicketKind;
    }
    void on_gossip(const broadcast::Deliver& message) override { (void)admission_.take_record(message.content); }

    [[nodiscard]] const admission::Records& records() const { return admission_.state().gatekeeper().records(); }
    [[nodiscard]] const admission::Records& former() const { return admission_.state().gatekeeper().former_records(); }
    [[nodiscard]] std::vector<const admission::KeptRecord*> records_of(std::string_view mesh) const;
    [[nodiscard]] std::uint64_t fingerprint(std::string_view mesh) const;
    void offer(const base::EndpointId& peer, Offer offer, node::SessionChoice session);
    void offer_to_member(const base::EndpointId& peer, bool wants_offer, node::SessionChoice session);
    void ask_neighbors();
    void offer_to_mesh(const std::string& mesh, Due& due);
    Due& offer_soon(const std::string& mesh);
    void on_own_record(const wire::MeshRecord& record);
    void on_offer(const node::Peer& from, node::ExchangeId exchange, const wire::OfferRecords& offer);
    void on_known(node::ExchangeId exchange, const Offer& offer, wire::KnownRecords known);
    void on_page(node::ExchangeId exchange, bool& has_news, const wire::RecordPage& page);
    base::Status save();
    void save_catching_up();

    node::Kernel& kernel_;
    node::Work& work_;
    const node::MeshConfig& config_;
    base::Rng& rng_;
    node::Overlay& overlay_;
    Admission& admission_;
    const Lookups& lookups_;
    ReportAdmission report_;
    StoredValue stored_, restored_;
    // One entry for each open exchange, which the sessions limit.
    std::map<node::ExchangeId, Offer> offers_;
    std::map<node::ExchangeId, bool> fetches_;  // True once a new record was received.
    std::map<base::EndpointId, Next> to_members_;
    std::vector<base::EndpointId> parent_;  // Only on a leaf.
    std::map<std::string, Due> due_;        // By peered mesh; only on a gateway.
};

}  // namespace grapevine::services

#pragma once

// Stores what a keeper's subscription reads, and remembers which logs it had to stop reading for want of room.
//
// Rules
//  1. Each batch is stored with the admission ticket under which it was taken. Readers believe a keeper that this
//     ticket was valid then, so the events outlive it.
//  2. It confirms a position to the publisher only when it has synced all that the publisher lists before it, and no
//     segment of that log is under suspicion.
//  3. It leaves out topics that the publisher may not publish here, says so to it, and fetches them when it may.
//     Once in each run it also asks each other keeper, which may have taken them under an earlier ticket.
//  4. It leaves out a batch that is larger than its retention size, which would evict all of the tenant.

#include <set>

#include "services/topics/holder.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint64_t kKeeperUnwrittenMax = 32U << 20U;  // Of all logs.

class Keeper final : public Sink {
public:
    struct Parts {  // All outlive the keeper.
        Port& port;
        Store& store;
        Publisher& publisher;
        Holder& holder;
        PeerGaps& peer_gaps;
        Counters& counters;
    };
    Keeper(const Parts& parts, const base::EndpointId& self);

    // Returns a cursor covering all events that the store need not fetch.
    [[nodiscard]] wire::Cursor cursor() const;
    [[nodiscard]] bool has_stopped() const { return !stopped_.empty(); }
    // Reports to health whether the log's tenant has room, even when no holder offers more events.
    bool review_room(const Log& log);
    // Rule 3, when the log has been written.
    void retry_denied(Log& log);
    void on_log_forgotten() { note(kNewLogs, {}); }

    [[nodiscard]] bool is_full() const override { return store_.unwritten_bytes() >= kKeeperUnwrittenMax; }

private:
    static constexpr const char* kNewLogs = "new logs";

    void note(const std::string& subject, const base::Status& room);
    [[nodiscard]] bool follow(const wire::LogId& id, wire::CopyState state) override;
    [[nodiscard]] bool take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView ticket,
                            const wire::LogCursor& before) override;
    void take(const Gap& gap, const wire::LogCursor& before) override;
    void take(const Complaint& complaint) override;
    [[nodiscard]] wire::RunSet reopen(const wire::LogId& id, wire::Position end, const wire::RunSet& done) override;
    [[nodiscard]] std::optional<wire::LogKept> synced(const wire::LogId& id) override;
    void on_denied(const wire::Batch& batch, std::string_view topic) override;
    [[nodiscard]] bool can_retain(const wire::Batch& batch, base::ByteView ticket) override;
    [[nodiscard]] wire::RunSet stored(const wire::LogId& own) override;
    [[nodiscard]] bool prepare_restore(const wire::Batch& batch, wire::Position listed_end) override {
        return publisher_.prepare_restore(batch, listed_end);
    }
    void on_lost_by_publisher(const wire::LogId& log, const wire::Span& span) override { note_gap(log, span); }
    void note_gap(const wire::LogId& log, const wire::Span& span);
    void on_listing(const Source& keeper) override;
    [[nodiscard]] bool has_stored(const wire::LogId& id, std::span<const wire::Span> spans) override;

    Port& port_;
    Store& store_;
    Publisher& publisher_;
    Holder& holder_;
    PeerGaps& peer_gaps_;
    Counters& counters_;
    base::EndpointId self_;
    std::set<base::EndpointId> asked_;  // Keepers, for rule 3; at most wire::kKnownKeepersMax.
    std::set<wire::LogId> to_retry_;
    std::set<std::string> stopped_;  // Health subjects currently reported.
};

}  // namespace grapevine::services::topics

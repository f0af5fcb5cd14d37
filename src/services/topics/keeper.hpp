#pragma once

// Stores the batches that a keeper's subscription reads, and remembers which logs it stopped reading for lack of room.
//
// Rules
//  1. Each batch is stored with the admission ticket under which it was accepted. Readers trust the keeper that the
//     ticket was valid at that time, so the events outlive the ticket.
//  2. The keeper confirms a position only when it has synced all earlier events that the publisher lists, and no
//     segment of that log is suspected of damage.
//  3. It omits topics that the publisher may not publish here, notifies the publisher, and fetches them once they are
//     allowed. Once per run it also asks each other keeper, which may have accepted them under an earlier ticket. It
//     does not go back behind its floor: old events would evict newer ones, and would seem new to readers from now.
//  4. It omits a batch that is larger than its retention size, because that would evict all of the tenant's events.

#include <set>

#include "services/topics/holder.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint64_t kKeeperUnwrittenMax = 32U << 20U;  // Limit on unwritten bytes across all logs.

class Keeper final : public Sink {
public:
    struct Parts {  // All of these must outlive the keeper.
        const Config& config;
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
    void on_written(Log& log);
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
    void on_end_missed(const wire::LogId& id, const wire::Span& span) override;
    [[nodiscard]] bool may_be_granted(Log& log);
    // If a retry of the log's denied topics is pending and the log is fully written, marks them for fetching.
    void retry_denied(Log& log);
    void note_gap(const wire::LogId& log, const wire::Span& span);
    void on_listing(const Source& keeper) override;
    [[nodiscard]] wire::Retained retained(const wire::LogId& id) override;
    void retain(const wire::Batch& batch, base::ByteView ticket, const wire::Retained& other) override;
    void on_all_retained(const wire::LogId& id, const wire::Retained& other) override;
    [[nodiscard]] bool has_stored(const wire::LogId& id, std::span<const wire::Span> spans) override;

    const wire::Patterns& keep_;
    Port& port_;
    Store& store_;
    Publisher& publisher_;
    Holder& holder_;
    PeerGaps& peer_gaps_;
    Counters& counters_;
    base::EndpointId self_;
    std::set<base::EndpointId> asked_;  // Keepers asked for denied topics; at most wire::kKnownKeepersMax.
    std::set<wire::LogId> to_retry_;
    std::set<std::string> stopped_;  // Health subjects currently reported.
};

}  // namespace grapevine::services::topics

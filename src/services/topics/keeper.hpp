#pragma once

// Stores what a keeper's subscription reads, and remembers which logs it had to stop reading for want of room.

#include <set>

#include "services/topics/holder.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint64_t kKeeperUnwrittenMax = 32U << 20U;  // Of all logs.

class Keeper final : public Sink {
public:
    // All outlive this.
    Keeper(Port& port, Store& store, Holder& holder, Counters& counters)
        : port_(port), store_(store), holder_(holder), counters_(counters) {}

    // At the ends of the copies in the store.
    [[nodiscard]] wire::Cursor cursor(const base::EndpointId& self) const;
    [[nodiscard]] bool has_stopped() const { return !stopped_.empty(); }

    [[nodiscard]] bool is_full() const override { return store_.unwritten_bytes() >= kKeeperUnwrittenMax; }

private:
    [[nodiscard]] bool follow(const wire::LogId& id, wire::CopyState state) override;
    [[nodiscard]] bool take(const wire::Batch& batch, base::Bytes&& bytes, const wire::LogCursor& before) override;
    void take(const Gap& gap, const wire::LogCursor& before) override;
    void take(const Complaint& complaint) override;
    [[nodiscard]] std::optional<wire::Span> kept(const wire::LogId& id) override;

    Port& port_;
    Store& store_;
    Holder& holder_;
    Counters& counters_;
    std::set<std::string> stopped_;  // Tenants.
};

}  // namespace grapevine::services::topics

#pragma once

// The readers that have closed their idle links, and are woken when a log changes. So an idle topic needs no
// connection, and a keeper can follow more publishers than a node has connections.
//
// Only members of the own mesh can sleep, because both sides must learn of the other's restart. A wake-up is repeated
// with backoff until it is answered. It rests while the reader is not in the directory.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "services/topics/links.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kSleepersMax = 16384;  // Further readers must reconnect on their own.
inline constexpr std::size_t kWakesMax = 32;        // Concurrent wake-ups.
inline constexpr base::Duration kWakePatience = std::chrono::seconds(15);
inline constexpr base::Duration kRetryMin = std::chrono::milliseconds(250);  // Backoff for any failed link.
inline constexpr base::Duration kRetryMax = std::chrono::seconds(10);

class Sleepers final : private LinkOwner {
public:
    Sleepers(Port& port, Links& links, Counters& counters) : port_(port), links_(links), counters_(counters) {}

    // Returns false if the peer will not be woken.
    [[nodiscard]] bool add(const base::EndpointId& peer, const wire::Patterns& patterns);
    void on_changed(const std::string& tenant);
    void wake_if(const std::function<bool(const base::EndpointId&, wire::TenantSet)>& is_concerned);
    void on_reachable(const base::EndpointId& peer);
    void forget(const base::EndpointId& peer);
    // Whether a responsive reader still has to be woken.
    [[nodiscard]] bool is_waking() const;
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

private:
    struct Wake {
        std::optional<base::TimePoint> at{};  // The next attempt, or the current one's timeout. Unset while paused.
        std::optional<LinkId> link{};
        base::Duration backoff = kRetryMin;
        bool is_outdated = false;  // The reader has parked again since this attempt began.
    };

    void on_ready(LinkId link) override;
    void on_closed(LinkId link, const LinkEnd& end) override;
    void schedule(Wake& wake, base::Duration wait);
    void start_due();

    Port& port_;
    Links& links_;
    Counters& counters_;
    std::map<base::EndpointId, wire::TenantSet> sleeping_;
    std::map<base::EndpointId, Wake> waking_;
    std::map<LinkId, base::EndpointId> calls_;
    std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::services::topics

#pragma once

// Decides how long a node that leaves waits for others to fetch its own events, and what it tells its caller.
//
// Rules
//  1. It waits for its disk, and for each keeper that is there, until the events have the copies that they want.
//  2. While no keeper has them, it also waits for the subscribers that read here. Others may not have heard of its logs
//     yet, so it waits until it has found its mesh, and until kNoticedAfter has passed since then, since the
//     first event of each tenant, and since it has begun to wake a reader.
//  3. It waits for at most kHandOverMax, and not at all for a keeper that is away.
//  4. It has failed if a keeper is known and none has confirmed the events, if the mesh was never found, or if a
//     subscriber is still behind. Without a disk it has also failed if nobody has read the log, unless the node never
//     had company.

#include <chrono>
#include <optional>
#include <string>

#include "services/topics/holder.hpp"
#include "services/topics/sources.hpp"

namespace grapevine::services::topics {

// The time limit of a hand-over. With the goodbye, it fits in the 10 s that Docker and our systemd unit allow.
inline constexpr base::Duration kHandOverMax = std::chrono::seconds(7);
inline constexpr base::Duration kNoticedAfter =
    std::chrono::seconds(2);  // Time for readers to notice news: up to 1 s of gossip, then opening a link.

// The part of this node's log that has the unconfirmed events of a topic.
struct UnconfirmedTopic {
    std::string topic;  // Or a pattern within one tenant.
    wire::Span span;
    friend bool operator==(const UnconfirmedTopic&, const UnconfirmedTopic&) = default;
};

class HandOver {
public:
    struct Parts {  // All of these must outlive this object.
        const Config& config;
        Port& port;
        const StateFile& state;
        const Publisher& publisher;
        Holder& holder;
        const Counters& counters;
    };
    explicit HandOver(const Parts& parts) : parts_(parts) {}

    void on_start() { noticed_at_ = parts_.port.now() + kAnswerPatience; }
    // Called when the node has found its mesh, or expects none.
    void on_joined();
    void on_member();
    // Called when readers need time to discover a new log or to wake up.
    void on_news();

    // Makes the node leave without waiting, because its caller has waited already.
    void skip() { is_skipped_ = true; }
    void begin();
    [[nodiscard]] bool is_waiting() const;
    // The number of this node's events that no keeper has confirmed since it started, but for topics that none keeps,
    // and tenants to which it may no longer publish.
    [[nodiscard]] std::uint64_t uncopied() const;
    // How many of those were not confirmed in an earlier run either.
    [[nodiscard]] std::uint64_t never_copied() const;
    // The number of events that no keeper has, because they had expired there when they were first confirmed.
    [[nodiscard]] std::uint64_t expired_unconfirmed() const;
    // Whether a keeper of this topic has confirmed what this node has of these events.
    [[nodiscard]] bool is_copied(const UnconfirmedTopic& one) const;
    // Takes the events out of `one` that are confirmed, or gone from this node. Returns false if some of them are gone
    // that no keeper is known to have had.
    [[nodiscard]] bool review(UnconfirmedTopic& one) const;
    // The end of this node's log of the topic's tenant.
    [[nodiscard]] wire::Position end_of(std::string_view topic) const;
    void end();
    // Valid after end(). The error says which events were not handed over, and whether they are lost.
    [[nodiscard]] const base::Status& result() const { return result_; }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    // Counts the events from `confirmed` on. Keepers confirm nothing to a node that may no longer publish to the
    // tenant, so there the confirmations of earlier runs count too.
    [[nodiscard]] std::uint64_t unconfirmed(const Log& log, wire::Position confirmed) const;
    [[nodiscard]] std::uint64_t confirmed_earlier(const Log& log, const Copies& copies) const;
    [[nodiscard]] bool is_awaited(const Log& log, const Copies& copies) const;
    [[nodiscard]] bool waits_for(const Log& log, const Copies& copies) const;
    // Returns an empty string if the log's hand-over did not fail.
    [[nodiscard]] std::string failure_of(const Log& log, const Copies& copies) const;

    Parts parts_;
    bool has_joined_ = false, has_met_member_ = false, is_skipped_ = false;
    base::TimePoint noticed_at_{};
    std::optional<base::TimePoint> ends_at_;
    base::Status result_;
};

}  // namespace grapevine::services::topics

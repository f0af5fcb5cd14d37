#pragma once

// The oracle of a workload. It records what each application was promised, and compares that with its events.
//
// Invariants
//  1. Each message, lookup, ping, stream and connection has exactly one outcome, by its deadline. A process that
//     crashes gets no more outcomes. One that leaves gets all of them before it is gone.
//  2. An `acknowledged` message was handled successfully. A message that is reported as not handled was not, and never
//     will be.
//  3. No incarnation of a receiver gets a message twice. At most one incarnation handles a message that is not
//     idempotent.
//  4. Ordered messages from one incarnation of a sender to one name reach each incarnation of a receiver in order.
//  5. Contents arrive unchanged. They are patterns derived from the message's number.
//  6. After the faults have ended, a sender learns within kTellMax that its message was handled, if the receiver is
//     alive.
//
// Time is virtual, so deadlines are checked exactly. Each finding is one line; there are at most kFindingsMax.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kFindingsMax = 8;
inline constexpr base::Duration kTellMax = std::chrono::seconds(10);

// One run of a node's process.
struct NodeRun {
    std::size_t node = 0;
    std::uint32_t number = 0;
    friend auto operator<=>(const NodeRun&, const NodeRun&) = default;
};
std::string to_text(const NodeRun& life);

// The kinds of operation whose outcome an application awaits.
GRAPEVINE_NAMED_ENUM(Promise, message, query, ping, stream, connection, goodbye);

struct Letter {
    delivery::Options options;
    std::string name;
    delivery::MessageKind kind = delivery::MessageKind::send;
    std::uint64_t pattern = 0;
    std::size_t size = 0;
};

// Generate a byte pattern from `number`, and check that `data` matches it at `offset`.
base::Bytes pattern_bytes(std::uint64_t number, std::size_t size, std::size_t offset = 0);
bool is_pattern(std::uint64_t number, base::ByteView data, std::size_t offset = 0);

class WorkloadJudge {
public:
    void begin(Promise kind, const NodeRun& life, std::uint64_t number, base::TimePoint due, std::string what);
    void end(Promise kind, const NodeRun& life, std::uint64_t number, base::TimePoint now);
    [[nodiscard]] bool awaits(Promise kind, const NodeRun& life, std::uint64_t number) const;
    [[nodiscard]] std::size_t open() const { return open_.size(); }

    void on_crashed(const NodeRun& life);
    void on_left(const NodeRun& life, base::TimePoint now);
    // The process is paused until `until`, so none of its operations can complete.
    void on_paused(const NodeRun& life, base::TimePoint until);

    void submitted(const NodeRun& from, const base::EndpointId& id, const delivery::MessageId& message, Letter letter,
                   base::TimePoint now);
    void handled(const NodeRun& by, const delivery::Handle& handle);
    void answered(const NodeRun& by, const delivery::Handle& handle, delivery::Disposition verdict,
                  base::TimePoint now);
    void finished(const NodeRun& from, const delivery::Finished& end, base::TimePoint now);

    // All faults have ended and the nodes have reconverged.
    void on_well(base::TimePoint now) { well_since_ = now; }
    void expect_acknowledged(const NodeRun& from, std::uint64_t sequence);
    [[nodiscard]] bool was_handled(const NodeRun& from, std::uint64_t sequence) const {
        return !sent_.at(by_sequence_.at({from, sequence})).handled_by.empty();
    }
    // Whether any operation is due before `until`.
    [[nodiscard]] bool awaits_anything(base::TimePoint until) const;
    // Records a finding for overdue operations.
    void check_overdue(base::TimePoint now);
    void find(std::string finding);
    [[nodiscard]] const std::vector<std::string>& findings() const { return findings_; }

private:
    using Key = std::pair<base::EndpointId, delivery::MessageId>;
    struct Sent {
        Letter letter;
        NodeRun from;
        std::map<NodeRun, int> handled_by;
        bool done = false;
        NodeRun done_by;
        base::TimePoint done_at;
        bool failed = false;
        std::optional<delivery::Finished> end;
    };
    struct Owed {
        base::TimePoint due;
        std::string what;
    };
    struct Lane {
        NodeRun by, from;
        std::string name;
        friend auto operator<=>(const Lane&, const Lane&) = default;
    };
    static std::string describe(const Key& key, const Sent& sent);
    void judge_end(const Key& key, const Sent& sent);
    [[nodiscard]] bool should_have_learnt(const Sent& sent, base::TimePoint now) const;

    std::map<std::pair<NodeRun, std::pair<Promise, std::uint64_t>>, Owed> open_;
    std::map<Key, Sent> sent_;
    std::map<std::pair<NodeRun, std::uint64_t>, Key> by_sequence_;
    std::map<Lane, std::uint64_t> lanes_;
    std::set<NodeRun> gone_;
    std::optional<base::TimePoint> well_since_;
    std::vector<std::string> findings_;
};

}  // namespace grapevine::sim

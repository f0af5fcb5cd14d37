#pragma once

// The model beside a workload: what was promised to the application of each node, and what it heard of that.
//
// Rules
//  1. What is asked has exactly one outcome, by its time: a message by its deadline, a query, a ping, the end of a
//     stream and of a connection likewise. A process that crashes is owed nothing more; one that leaves is owed all of
//     it before it is gone.
//  2. A message that ended `acknowledged` was handled, and its handler said so. One that is said not to have been
//     handled was not, and will not be.
//  3. No life of a receiver is handed a message twice, and one that is not idempotent is handled by one incarnation at
//     most.
//  4. Ordered messages of one life of a sender to one name are handed to a life of a receiver in order.
//  5. What arrives is what was sent: contents are patterns of their number.
//  6. Once all is well, a sender learns within kTellMax that its message was handled, as long as the receiver lives.
// Time is virtual, so that "by its time" is exact. Findings are one line each, at most kFindingsMax.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "delivery/delivery_types.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kFindingsMax = 8;
inline constexpr base::Duration kTellMax = std::chrono::seconds(10);

// One run of a node's process.
struct Life {
    std::size_t node = 0;
    std::uint32_t number = 0;
    friend auto operator<=>(const Life&, const Life&) = default;
};
std::string to_text(const Life& life);

// What an application waits for.
enum class Promise : std::uint8_t { message, query, ping, stream, connection, goodbye };
std::string_view name(Promise promise);

struct Letter {
    delivery::Options options;
    std::string name;
    delivery::MessageKind kind = delivery::MessageKind::send;
    std::uint64_t pattern = 0;
    std::size_t size = 0;
};

// Bytes that depend on the number and on each position, and the check that `data` is their piece at `offset`.
base::Bytes pattern_bytes(std::uint64_t number, std::size_t size, std::size_t offset = 0);
bool is_pattern(std::uint64_t number, base::ByteView data, std::size_t offset = 0);

class WorkloadJudge {
public:
    void begin(Promise kind, const Life& life, std::uint64_t number, base::TimePoint due, std::string what);
    void end(Promise kind, const Life& life, std::uint64_t number, base::TimePoint now);
    [[nodiscard]] bool awaits(Promise kind, const Life& life, std::uint64_t number) const;
    [[nodiscard]] std::size_t open() const { return open_.size(); }

    void on_crashed(const Life& life);
    void on_left(const Life& life, base::TimePoint now);
    // The process is stopped until then: nothing can end meanwhile.
    void on_paused(const Life& life, base::TimePoint until);

    void submitted(const Life& from, const base::EndpointId& id, const delivery::MessageId& message, Letter letter,
                   base::TimePoint now);
    void handled(const Life& by, const delivery::Handle& handle);
    void answered(const Life& by, const delivery::Handle& handle, delivery::Disposition verdict, base::TimePoint now);
    void finished(const Life& from, const delivery::Finished& end, base::TimePoint now);

    // No fault is at work any more, and all have found each other again.
    void on_well(base::TimePoint now) { well_since_ = now; }
    void expect_acknowledged(const Life& from, std::uint64_t sequence);
    // Something that is due before `until`.
    [[nodiscard]] bool awaits_anything(base::TimePoint until) const;
    // Whatever is overdue by now.
    void check_overdue(base::TimePoint now);
    void find(std::string finding);
    [[nodiscard]] const std::vector<std::string>& findings() const { return findings_; }

private:
    using Key = std::pair<base::EndpointId, delivery::MessageId>;
    struct Sent {
        Letter letter;
        Life from;
        std::map<Life, int> handled_by;
        bool done = false;
        Life done_by;
        base::TimePoint done_at;
        bool failed = false;
        std::optional<delivery::Finished> end;
    };
    struct Owed {
        base::TimePoint due;
        std::string what;
    };
    struct Lane {
        Life by, from;
        std::string name;
        friend auto operator<=>(const Lane&, const Lane&) = default;
    };
    static std::string describe(const Key& key, const Sent& sent);
    void judge_end(const Key& key, const Sent& sent);
    [[nodiscard]] bool should_have_learnt(const Sent& sent, base::TimePoint now) const;

    std::map<std::pair<Life, std::pair<Promise, std::uint64_t>>, Owed> open_;
    std::map<Key, Sent> sent_;
    std::map<std::pair<Life, std::uint64_t>, Key> by_sequence_;
    std::map<Lane, std::uint64_t> lanes_;
    std::set<Life> gone_;
    std::optional<base::TimePoint> well_since_;
    std::vector<std::string> findings_;
};

}  // namespace grapevine::sim

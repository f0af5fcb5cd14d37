#pragma once

// Engines on a virtual network, with disks that can fail, for tests. Links are ordered and have a window, as streams
// do. The directory is a delay: others hear of a node's holdings, or of its death, a while later.

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/engine.hpp"

namespace grapevine::services::topics {

// The first and last seed of GRAPEVINE_SEEDS=FIRST..LAST, or else 1 and `usual`.
std::pair<std::uint64_t, std::uint64_t> seeds_to_run(std::uint64_t usual);

class World {
public:
    class Node final : public Port {
    public:
        Node(World& world, std::size_t number, Config settings);

        [[nodiscard]] base::TimePoint now() const override { return world_.now_; }
        [[nodiscard]] std::uint64_t unix_ms() const override;

        // Up to where it has let the log expire, which its disk may not show yet.
        [[nodiscard]] wire::Position floor_of(const wire::LogId& log) const {
            const auto held = engine->store().logs().find(log);
            return held == engine->store().logs().end() ? wire::Position() : held->second.floor;
        }
        // As if the peer had sent it on the n-th of this node's links.
        void inject(std::size_t n, base::ByteView data);

        std::size_t index;
        base::SecretKey key;
        Config config;
        std::unique_ptr<Engine> engine;  // Null: it is down.
        MemoryDisk disk;
        bool is_disk_full = false;
        bool is_disk_stuck = false;  // Until the next crash, which loses all that waits.
        std::string unreadable;      // Files with this in their paths.
        std::string ticket = "**";   // The pattern that it may publish. Others see it while it is their member.
        bool may_keep = true;
        bool finds_mesh = true;
        bool is_remote = false;     // As if in another mesh than all others.
        std::int64_t clock_ms = 0;  // Ahead of the world's.
        std::uint64_t incarnation = 0;
        std::uint64_t bytes_read = 0;  // From its disk.
        base::TimePoint changed_at{};  // When it last started, or was cut off from anybody or joined again.
        std::vector<std::string> warnings;
        std::map<std::string, std::string> troubles;
        std::function<void(const Report&)> listener;
        std::function<void(const DiskOp&)> disk_listener;  // Called before an operation is executed.
        // May change a batch that it sends. False drops it.
        std::function<bool(base::Bytes&)> tamper;
        std::function<void(wire::LogFrame&)> lie;  // May change any frame that it sends.
        std::set<std::size_t> refused;             // The nodes whose dials fail at once.

    private:
        friend class World;
        void dial(LinkId link, const base::EndpointId& peer, const wire::Patterns& wanted) override;
        std::size_t write(LinkId link, base::ByteView data) override;
        void consume(LinkId link, std::size_t bytes) override;
        void close(LinkId link) override;
        void report(Report report) override;
        [[nodiscard]] bool is_member(const base::EndpointId& peer) const override;
        [[nodiscard]] bool is_alone() const override { return members_.empty(); }
        [[nodiscard]] std::vector<std::string> unreached(const wire::Patterns&) const override {
            return std::vector<std::string>(finds_mesh ? 0 : 1, "it is looking for its mesh");
        }
        [[nodiscard]] base::Status may(const base::EndpointId&, wire::TopicRight, std::string_view) override {
            return {};
        }
        [[nodiscard]] base::ByteView ticket_of(const base::EndpointId& node) const override;
        [[nodiscard]] Cover cover(const base::EndpointId& holder, wire::TopicRight right,
                                  std::string_view pattern) override;
        [[nodiscard]] bool proves(const base::EndpointId& holder, base::ByteView shown,
                                  const base::EndpointId& publisher, std::string_view topic) override;

        struct End {  // Of a link.
            std::size_t peer = 0;
            std::optional<LinkId> other{};  // Absent: the peer has not accepted it yet.
            std::size_t credit = 0;
            bool is_blocked = false;
            wire::LogFrameReader sent{};  // For `tamper`.
        };
        void execute_next();
        [[nodiscard]] base::Bytes tampered(End& end, base::ByteView data);

        World& world_;
        base::Rng rng_;
        std::map<LinkId, End> ends_;
        std::deque<DiskOp> ops_;
        std::set<std::size_t> members_;
        std::set<std::size_t> seen_by_;  // Empty: by all.
        wire::Holdings announced_;
        std::optional<base::TimePoint> timer_;
    };

    explicit World(std::uint64_t seed) : rng(seed) {}

    Node& add(Config config);
    [[nodiscard]] Node& node(std::size_t index) { return *nodes_[index]; }
    [[nodiscard]] std::size_t size() const { return nodes_.size(); }
    void start(Node& node);
    // As start(), for a large world: only these nodes hear of it, and it only of them.
    void start_unseen(Node& node, std::set<std::size_t> but_by);
    // Gives a node that all know to be down a new key and an empty disk.
    void renew(Node& node);
    // A write that is under way is lost, torn, or whole.
    void crash(Node& node);
    // As a node does it, with the result of the hand-over.
    base::Status leave(Node& node);
    void set_cut(std::size_t a, std::size_t b, bool is_cut);
    [[nodiscard]] bool is_cut(std::size_t a, std::size_t b) const { return cuts_.contains(std::minmax(a, b)); }
    // After a call into its engine.
    void settle(Node& node);

    [[nodiscard]] base::TimePoint now() const { return now_; }
    void after(base::Duration wait, std::function<void()> injection) {
        injections_.emplace(now_ + wait, std::move(injection));
    }
    void run_for(base::Duration time);
    bool run_until(const std::function<bool()>& condition, base::Duration limit);

    base::Rng rng;
    base::Duration latency = std::chrono::milliseconds(5);
    base::Duration disk_time = std::chrono::milliseconds(2);  // At most, for one operation.
    std::size_t window = 64U << 10U;
    std::uint64_t dials = 0, bytes = 0;

private:
    // Unless the node has crashed by then.
    void later(Node& node, base::Duration wait, std::function<void()> injection);
    // Over a link, unless the two are cut off by then.
    void send(const Node& from, std::size_t to, std::function<void(Node&)> injection);
    void tell_of(Node& observer, const Node& subject, base::Duration wait);
    void break_links(Node& node, std::size_t peer);

    base::TimePoint now_{std::chrono::seconds(1000)};
    std::vector<std::unique_ptr<Node>> nodes_;
    std::map<base::EndpointId, std::size_t> by_id_;
    std::set<std::pair<std::size_t, std::size_t>> cuts_;
    std::multimap<base::TimePoint, std::function<void()>> injections_;
};

}  // namespace grapevine::services::topics

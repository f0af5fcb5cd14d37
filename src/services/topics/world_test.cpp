// Random histories of publishers, keepers and subscribers, with crashes, torn and lost writes, full disks, damage,
// partitions and restores, before the checker. GRAPEVINE_SEEDS=FIRST..LAST runs other seeds than the usual ones.

#include <cstdio>

#include <gtest/gtest.h>

#include "services/topics/checker_testing.hpp"
#include "services/topics/world_testing.hpp"

namespace grapevine::services::topics {
namespace {

using namespace std::chrono_literals;

class History {
public:
    explicit History(std::uint64_t seed) : world_(seed), rng_(world_.rng) {
        world_.latency = rng_.between(1ms, rng_.chance(0.3) ? 200ms : 10ms);
        world_.disk_time = rng_.chance(0.3) ? 300ms : 3ms;
        world_.window = rng_.chance(0.3) ? 2048 : 65536;
        const std::size_t keepers = rng_.index(3), others = 2 + rng_.index(3);
        for (std::size_t i = 0; i < keepers + others; ++i) {
            Config config{true};
            if (i < keepers) config.keep = {rng_.chance(0.7) ? "**" : rng_.chance(0.5) ? "a/**" : "a/x"};
            if (rng_.chance(i < keepers ? 0.2 : 0.5)) config.retention_bytes = 16U << 10U;
            if (rng_.chance(0.2)) config.retention_age = 2min;
            if (rng_.chance(0.1)) config.quotas["b"] = 20'000;
            World::Node& node = world_.add(config);
            node.is_remote = rng_.chance(0.15);
            node.listener = [this, &node](const Report& report) { on_report(node, report); };
        }
        backups_.resize(world_.size());
        for (std::size_t i = 0; i < world_.size(); ++i)
            start(world_.node(i));
    }

    Checker run() {
        for (int step = 0; step < 120; ++step) {
            act(world_.node(rng_.index(world_.size())));
            world_.run_for(rng_.between({}, rng_.chance(0.1) ? 60s : rng_.chance(0.5) ? 2s : 5ms));
        }
        heal();
        world_.run_for(2 * kReturnPatience + 2min);
        for (std::size_t i = 0; i < subscribers_.size(); ++i)
            take(i);
        checker_.check_complete(held([](const World::Node&) { return true; }, "**", 0ms));
        for (const Subscriber& subscriber : subscribers_)
            if (!subscriber.has_caught_up)
                checker_.findings.push_back("subscriber " + subscriber.cursor.pattern + " never caught up");
        for (std::size_t i = 0; i < world_.size(); ++i)
            for (const std::string& warning : world_.node(i).warnings)
                if (!may_miss_files_.contains(i) && warning.find("gone") != std::string::npos)
                    checker_.findings.push_back("a false alarm: " + warning);
        return checker_;
    }

private:
    struct Subscriber {
        std::size_t node = 0;
        wire::Cursor cursor;  // As the application has stored it.
        std::optional<SubscriptionId> id{};
        base::TimePoint paused_until{};
        bool has_caught_up = false;
    };

    void act(World::Node& node) {
        const std::uint64_t roll = rng_.below(100);
        if (!node.engine) return start(node);
        if (roll < 58) return publish(node);
        if (roll < 64)
            return subscribers_.size() < 4 ? add_subscriber(node) : resubscribe(rng_.index(subscribers_.size()));
        if (roll < 68 && !subscribers_.empty()) return pause(rng_.index(subscribers_.size()));
        if (roll < 76) {
            publish(node);
            world_.run_for(rng_.between({}, world_.disk_time));
            return crash(node);
        }
        if (roll < 86) {
            const std::size_t other = rng_.index(world_.size());
            return world_.set_cut(node.index, other, !world_.is_cut(node.index, other));
        }
        if (roll < 90) {
            node.is_disk_full = !node.is_disk_full;
            // A keeper that reopens what has expired cannot note that on a full disk, and misses it after a crash.
            if (!node.config.keep.empty()) may_miss_files_.insert(node.index);
        } else if (roll < 94) {
            backups_[node.index] = node.disk;
        } else if (roll < 97) {
            crash(node);
            node.disk = backups_[node.index];
            if (rng_.chance(0.5)) node.clock_ms += rng_.chance(0.7) ? -3'600'000 : 40'000'000'000;
            checker_.on_amnesia(node.key.id());
        } else {
            damage(node);
        }
    }

    // Damage at the very end of an open segment cannot be told from a torn write.
    void damage(World::Node& node) {
        if (node.disk.files.empty()) return;
        may_miss_files_.insert(node.index);
        auto& [path, bytes] =
            *std::next(node.disk.files.begin(), static_cast<std::ptrdiff_t>(rng_.index(node.disk.files.size())));
        if (!bytes.empty()) bytes[rng_.index(bytes.size())] ^= 0x10U;
        const bool is_deleted = rng_.chance(0.3);
        if (path.ends_with(".open") || is_deleted) checker_.on_amnesia(node.key.id());
        if (is_deleted) node.disk.files.erase(std::string(path));
    }

    void start(World::Node& node) {
        world_.start(node);
        for (std::size_t i = 0; i < subscribers_.size(); ++i)
            if (subscribers_[i].node == node.index) resubscribe(i);
    }

    void crash(World::Node& node) {
        for (Subscriber& subscriber : subscribers_)
            if (subscriber.node == node.index) subscriber.id.reset();
        world_.crash(node);
    }

    void heal() {
        for (std::size_t a = 0; a < world_.size(); ++a) {
            world_.node(a).is_disk_full = false;
            if (!world_.node(a).engine) start(world_.node(a));
            for (std::size_t b = 0; b < a; ++b)
                world_.set_cut(a, b, false);
        }
    }

    void publish(World::Node& node) {
        static constexpr std::array<std::string_view, 4> kTopics{"a/x", "a/y", "a/x/z", "b/x"};
        for (std::size_t left = 1 + rng_.index(rng_.chance(0.3) ? 30 : 3); left > 0; --left) {
            const std::string topic(kTopics[rng_.index(kTopics.size())]);
            base::Bytes payload(rng_.index(rng_.chance(0.1) ? 3000 : 200));
            rng_.fill(payload);
            const AckRequest ack{awaited_.size(), rng_.chance(0.2) ? 1U : 0U};
            const auto position = node.engine->publish(topic, {}, payload, ack);
            if (!position) break;
            const wire::LogId log{node.key.id(), std::string(wire::tenant_of(topic))};
            checker_.on_published(log, *position, topic, payload);
            awaited_.push_back({log, *position, ack.copies});
            if (rng_.chance(0.3)) world_.settle(node);
        }
        world_.settle(node);
    }

    // A subscriber from now is owed what is published from then on, whatever the clocks say.
    void add_subscriber(World::Node& node) {
        static constexpr std::array<std::string_view, 5> kPatterns{"**", "a/**", "a/x", "*/x", "b/**"};
        wire::Cursor cursor{std::string(kPatterns[rng_.index(kPatterns.size())]), {}, {}};
        const bool is_from_now = rng_.chance(0.3);
        if (is_from_now) cursor.start = wire::ReadStart::ago(0);
        checker_.add_subscriber(cursor.pattern, is_from_now ? checker_.published() : 0);
        subscribers_.push_back({node.index, cursor});
        resubscribe(subscribers_.size() - 1);
    }

    void resubscribe(std::size_t index) {
        Subscriber& subscriber = subscribers_[index];
        World::Node& node = world_.node(subscriber.node);
        if (!node.engine) return;
        if (subscriber.id) node.engine->unsubscribe(*subscriber.id);
        subscriber.id = *node.engine->subscribe(subscriber.cursor, wire::ReaderRole::subscriber);
        subscriber.cursor = *wire::parse_cursor(wire::cursor_text(subscriber.cursor), subscriber.cursor.pattern);
        subscriber.has_caught_up = false;
        world_.settle(node);
    }

    void pause(std::size_t index) {
        const base::Duration time = rng_.between(1s, 40s);
        subscribers_[index].paused_until = world_.now() + time;
        world_.after(time, [this, index] { take(index); });
    }

    void on_report(World::Node& node, const Report& report) {
        if (const auto* done = std::get_if<Acknowledged>(&report); done != nullptr && !done->error)
            for (const std::uint64_t token : done->tokens)
                checker_.on_acknowledged(awaited_[token].log, awaited_[token].position);
        if (const auto* readable = std::get_if<Readable>(&report))
            for (std::size_t i = 0; i < subscribers_.size(); ++i)
                if (subscribers_[i].node == node.index && subscribers_[i].id == readable->subscription) take(i);
    }

    // The application stores its cursor with what it has taken, and now and then stops in the middle of a batch.
    void take(std::size_t index) {
        Subscriber& subscriber = subscribers_[index];
        World::Node& node = world_.node(subscriber.node);
        if (!subscriber.id || subscriber.paused_until > world_.now()) return;
        const base::TimePoint settled =
            std::min(world_.now(), subscriber.paused_until + 1s > world_.now() ? base::TimePoint() : world_.now()) -
            45s;
        const auto is_reachable = held(
            [&](const World::Node& holder) {
                return std::max(holder.changed_at, node.changed_at) < settled &&
                       !world_.is_cut(holder.index, node.index);
            },
            subscriber.cursor.pattern, 45s);
        bool stops = false;
        while (const auto item = stops ? std::nullopt : node.engine->next(*subscriber.id)) {
            if (const auto* event = std::get_if<Event>(&*item))
                checker_.on_event(index, *event->log, event->position, event->content.topic, event->content.payload,
                                  is_reachable);
            if (const auto* gap = std::get_if<Gap>(&*item)) checker_.on_gap(index, gap->log, gap->span, is_reachable);
            if (const auto* complaint = std::get_if<Complaint>(&*item);
                complaint != nullptr && !is_narrow(complaint->holder))
                checker_.findings.push_back("complaint: " + complaint->text);
            if (std::holds_alternative<CaughtUp>(*item)) checker_.on_caught_up(index);
            subscriber.has_caught_up = subscriber.has_caught_up || std::holds_alternative<CaughtUp>(*item);
            stops = rng_.chance(0.003);
        }
        subscriber.cursor =
            *wire::parse_cursor(wire::cursor_text(node.engine->cursor(*subscriber.id)), subscriber.cursor.pattern);
        stops ? resubscribe(index) : world_.settle(node);
    }

    // Readers name a keeper of one topic if it has a part of a gap.
    bool is_narrow(const base::EndpointId& keeper) {
        for (std::size_t i = 0; i < world_.size(); ++i)
            if (world_.node(i).key.id() == keeper) return world_.node(i).config.keep == wire::Patterns{"a/x"};
        return false;
    }

    // By the files of the running holders that `counts`, which have had the event for `age`.
    Checker::IsHeld held(std::function<bool(const World::Node&)> counts, const std::string& pattern,
                         std::chrono::milliseconds age) {
        return [this, counts = std::move(counts), pattern, age](const wire::LogId& log, wire::Position position) {
            const wire::Patterns wanted = wire::within_tenant({{pattern}}, log.tenant);
            for (std::size_t i = 0; i < world_.size(); ++i) {
                const World::Node& node = world_.node(i);
                const bool covers = node.key.id() == log.publisher || wire::covers(node.config.keep, wanted.front());
                if (node.engine && covers && counts(node) &&
                    has(node, log, position, node.engine->state().now_ms() - static_cast<std::uint64_t>(age.count())))
                    return true;
            }
            return false;
        };
    }

    // A batch that fills a hole is stored with the time of its neighbours.
    static bool has_got_lately(const World::Node& node, const wire::LogId& log, std::uint64_t since_ms) {
        const auto held = node.engine->store().logs().find(log);
        return since_ms < node.engine->state().now_ms() && held != node.engine->store().logs().end() &&
               held->second.revision > 0;
    }

    static bool has(const World::Node& node, const wire::LogId& log, wire::Position position, std::uint64_t before_ms) {
        for (const auto& [path, bytes] : node.disk.files) {
            const auto name = wire::parse_segment_path(path);
            if (!name || name->first != log || name->second.first.epoch != position.epoch ||
                position < node.floor_of(log))
                continue;
            for (base::ByteView rest = bytes; !rest.empty();) {
                const wire::ScannedRecord record = wire::scan_record(log, rest, rest.size());
                rest = rest.subspan(record.bytes);
                const auto batch = wire::read_batch(log, record.content);
                if (batch && batch->first <= position && position < batch->end())
                    return node.engine->state().own_time(record.stored_ms) <= before_ms &&
                           !has_got_lately(node, log, before_ms);
            }
        }
        return false;
    }

    struct Sent {
        wire::LogId log;
        wire::Position position;
        std::uint32_t copies = 0;
    };
    World world_;
    base::Rng& rng_;
    Checker checker_;
    std::vector<Sent> awaited_;
    std::vector<Subscriber> subscribers_;
    std::vector<MemoryDisk> backups_;
    std::set<std::size_t> may_miss_files_;
};

// The publisher restarts before it is asked where "now" is, and the newest event follows damage in its open file.
TEST(Histories, AnEventBehindDamageDoesNotSeemOld) {
    EXPECT_EQ(History(4014).run().findings, std::vector<std::string>());
}

TEST(Histories, NothingIsMissedInSilence) {
    const auto [first, last] = seeds_to_run(150);
    std::uint64_t acknowledged = 0, events = 0, gaps = 0;
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        const Checker checker = History(seed).run();
        EXPECT_TRUE(checker.findings.empty())
            << "GRAPEVINE_SEEDS=" << seed << ".." << seed << ": " << checker.findings.front();
        acknowledged += checker.acknowledged;
        events += checker.events;
        gaps += checker.gaps;
    }
    // style: allow log, because a sweep says how much it has checked
    std::printf("%lu events acknowledged, %lu received, %lu gaps\n", acknowledged, events, gaps);
    EXPECT_TRUE(first == last || (events > 0 && gaps > 0));
}

}  // namespace
}  // namespace grapevine::services::topics

// Random histories of keepers that retain last events, and of their readers.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

// Keepers with little room crash, are cut off, run out of disk and are wiped, while a reader stops and resumes. In the
// end that reader and a new one have the newest event of each topic. If the publishers let their events expire too,
// some can be lost. The first reader then begins anew at times, and must have a gap, or all that the new one gets.
// If keepers are also restored and narrowed, a new reader gets a gap, or no value that is not the newest.
// GRAPEVINE_SEEDS=FIRST..LAST runs other seeds.
class LastHistory {
public:
    enum class Kind : std::uint8_t { publishers_keep, publishers_forget, keepers_are_restored };

    LastHistory(std::uint64_t seed, Kind kind)
        : world_(seed),
          rng_(world_.rng),
          do_publishers_forget_(kind != Kind::publishers_keep),
          are_keepers_restored_(kind == Kind::keepers_are_restored),
          keepers_(kind == Kind::publishers_forget ? 1 : 1 + rng_.index(3)) {
        world_.disk_time = rng_.chance(0.3) ? 200ms : 3ms;
        world_.window = rng_.chance(0.3) ? 2048 : 65536;
        for (std::size_t i = 0; i < keepers_; ++i)
            world_.add({true, {"a/**"}, 1U << 20U, rng_.between(5min, 20min), {}, {"a/*"}});
        for (std::size_t i = 0; i < 3; ++i)
            world_.add(do_publishers_forget_ ? Config{.has_disk = true, .retention_age = 5min} : Config{true});
        for (std::size_t i = 0; i < world_.size(); ++i)
            world_.start(world_.node(i));
        world_.run_for(2s);
    }

    void run() {
        for (int step = 0; step < 100; ++step) {
            act();
            world_.run_for(rng_.between({}, rng_.chance(0.1) ? 10min : rng_.chance(0.5) ? 2s : 20ms));
        }
        for (std::size_t a = 0; a < world_.size(); ++a) {
            world_.node(a).is_disk_full = false;
            if (!world_.node(a).engine) world_.start(world_.node(a));
            for (std::size_t b = 0; b < a; ++b)
                world_.set_cut(a, b, false);
        }
        world_.run_for(3min);
        if (are_keepers_restored_) return check_each_keeper();
        read(follower_, SIZE_MAX, 1min);
        if (do_publishers_forget_) return compare_with_new_reader();
        EXPECT_TRUE(follower_.has_gap || follower_.values == newest_);
        world_.crash(publisher(0)), world_.crash(publisher(1));
        world_.run_for(rng_.between(10s, 30min));
        Reader fresh;
        read(fresh, SIZE_MAX, 1min);
        EXPECT_EQ(fresh.values, newest_);
        EXPECT_FALSE(fresh.has_gap);
        EXPECT_EQ(fresh.events, newest_.size());
    }

private:
    using Values = std::map<std::pair<base::EndpointId, std::string>, std::uint64_t>;
    struct Reader {
        std::string cursor = wire::cursor_text(wire::Cursor::from_last("a/*"));
        Values values{};
        std::size_t events = 0;
        bool has_gap = false;
    };

    World::Node& publisher(std::size_t index) { return world_.node(keepers_ + index); }

    void compare_with_new_reader() {
        Reader fresh;
        read(fresh, SIZE_MAX, 1min);
        for (const auto& [topic, value] : fresh.values)
            EXPECT_TRUE(follower_.has_gap || follower_.values[topic] >= value) << topic.second;
    }

    void check_each_keeper() {
        for (std::size_t i = 0; i < keepers_; world_.crash(world_.node(i++))) {
            Reader fresh;
            read(fresh, SIZE_MAX, 1min);
            for (const auto& [topic, value] : fresh.values)
                EXPECT_TRUE(fresh.has_gap || value == newest_.at(topic)) << topic.second;
            world_.run_for(rng_.between({}, 30min));
        }
    }

    void restore_or_narrow(World::Node& keeper) {
        world_.crash(keeper);
        const std::uint64_t roll = rng_.below(4);
        if (roll == 0) backups_[keeper.index] = keeper.disk.files;
        if (roll == 1) keeper.disk.files = backups_[keeper.index];
        keeper.config.keep = roll == 2 ? wire::Patterns{"a/0", "a/1"} : wire::Patterns{"a/**"};
        world_.start(keeper);
    }

    void act() {
        World::Node& keeper = world_.node(rng_.index(keepers_));
        if (are_keepers_restored_ && rng_.chance(0.08)) return restore_or_narrow(keeper);
        const std::uint64_t roll = rng_.below(100);
        if (roll < 55) return publish(publisher(rng_.index(2)));
        if (do_publishers_forget_ && roll < 58) follower_ = {};
        if (!keeper.engine && (!do_publishers_forget_ || roll >= 70)) return world_.start(keeper);
        if (roll < 70) return read(follower_, rng_.index(4), 2s);
        if (roll < 80) return world_.crash(keeper);
        if (roll < 85) return void(world_.leave(keeper));
        if (roll < 90) return void(keeper.is_disk_full = !keeper.is_disk_full);
        const std::size_t other = rng_.index(keepers_ + 2);
        if (roll < 98) return world_.set_cut(keeper.index, other, !world_.is_cut(keeper.index, other));
        world_.crash(keeper);
        keeper.disk.files.clear();
    }

    void publish(World::Node& node) {
        for (std::size_t left = 1 + rng_.index(6); left > 0; --left) {
            const std::string topic = "a/" + std::to_string(rng_.index(1 + rng_.index(30)));
            const std::string payload = std::to_string(++count_) + std::string(rng_.chance(0.05) ? 20'000 : 1, ' ');
            ASSERT_TRUE(node.engine->publish(topic, {}, base::as_bytes(payload), {}));
            newest_[{node.key.id(), topic}] = count_;
            if (rng_.chance(0.3)) world_.settle(node);
        }
        world_.settle(node);
    }

    void read(Reader& reader, std::size_t events_max, base::Duration time) {
        World::Node& node = publisher(2);
        const SubscriptionId id =
            *node.engine->subscribe(*wire::parse_cursor(reader.cursor, "a/*"), wire::ReaderRole::subscriber);
        for (const auto end = world_.now() + time; world_.now() < end; world_.settle(node), world_.run_for(200ms)) {
            for (std::optional<Item> item; events_max > 0 && (item = node.engine->next(id));) {
                const auto* event = std::get_if<Event>(&*item);
                reader.has_gap = reader.has_gap || std::holds_alternative<Gap>(*item);
                if (event == nullptr) continue;
                std::uint64_t& value = reader.values[{event->log->publisher, std::string(event->content.topic)}];
                const std::uint64_t number = std::stoull(base::to_text(event->content.payload));
                EXPECT_NE(number, value) << "came twice";
                EXPECT_TRUE(number > value || reader.has_gap) << "came after a newer one";
                value = std::max(value, number);
                ++reader.events, --events_max;
            }
        }
        reader.cursor = wire::cursor_text(node.engine->cursor(id));
        node.engine->unsubscribe(id);
    }

    World world_;
    base::Rng& rng_;
    bool do_publishers_forget_, are_keepers_restored_;
    std::size_t keepers_;
    std::uint64_t count_ = 0;
    Values newest_;
    Reader follower_;
    std::map<std::size_t, decltype(World::Node::disk.files)> backups_;
};

TEST(LastHistories, ThatOnceGaveAnOlderValueWithoutAGap) {
    for (const std::uint64_t seed : {16U, 99U, 302U, 471U, 531U, 540U, 704U, 1010U, 1672U, 2184U, 2991U, 4208U})
        LastHistory(seed, LastHistory::Kind::keepers_are_restored).run();
}

TEST(LastHistories, EndWithTheNewestEventOfEachTopic) {
    const auto [first, last] = seeds_to_run(25);
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        SCOPED_TRACE("GRAPEVINE_SEEDS=" + std::to_string(seed) + ".." + std::to_string(seed));
        using enum LastHistory::Kind;
        for (const auto kind : {publishers_keep, publishers_forget, keepers_are_restored})
            LastHistory(seed, kind).run();
    }
}

}  // namespace
}  // namespace grapevine::services::topics

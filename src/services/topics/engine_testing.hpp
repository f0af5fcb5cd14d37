#pragma once

// The fixture of the engine's tests.

#include <gtest/gtest.h>

#include "services/topics/world_testing.hpp"

namespace grapevine::services::topics {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

class EngineTest : public ::testing::Test {
protected:
    World::Node& start(Config config = {true}) {
        World::Node& node = world_.add(std::move(config));
        node.listener = [this](const Report& report) {
            if (const auto* done = std::get_if<Acknowledged>(&report))
                for (const std::uint64_t token : done->tokens)
                    acks_[token] = done->error ? done->error->message : "stored";
        };
        world_.start(node);
        world_.run_for(2s);
        return node;
    }
    World::Node& start_keeper(std::string pattern = "**") { return start({true, {std::move(pattern)}}); }

    // Each is a batch of its own. Their tokens count from 0.
    void publish(World::Node& node, const Lines& payloads, std::string_view topic = "acme/a",
                 std::uint32_t copies = 0) {
        for (const std::string& payload : payloads) {
            const auto position =
                node.engine->publish(topic, {}, base::as_bytes(payload), AckRequest{tokens_++, copies});
            ASSERT_TRUE(position) << position.error().message;
            world_.settle(node);
            world_.run_for(10ms);
        }
    }
    SubscriptionId subscribe(World::Node& node, std::string pattern = "acme/**", wire::ReadStart from = {}) {
        const SubscriptionId id = *node.engine->subscribe({std::move(pattern), from, {}}, wire::ReaderRole::subscriber);
        world_.settle(node);
        return id;
    }
    SubscriptionId resume(World::Node& node, const wire::Cursor& cursor) {
        const auto stored = wire::parse_cursor(wire::cursor_text(cursor), cursor.pattern);
        const SubscriptionId id = *node.engine->subscribe(*stored, wire::ReaderRole::subscriber);
        world_.settle(node);
        return id;
    }
    // What a new node gets from the start.
    Lines read_all() {
        World::Node& reader = start();
        return read(reader, subscribe(reader));
    }
    // What comes within `time`; a payload is cut to 16 bytes.
    Lines read(World::Node& node, SubscriptionId id, base::Duration time = 2s) {
        Lines lines;
        for (const base::TimePoint end = world_.now() + time; world_.now() < end; world_.run_for(20ms)) {
            while (const auto item = node.engine->next(id)) {
                if (const auto* event = std::get_if<Event>(&*item))
                    lines.emplace_back(base::as_text(event->content.payload).substr(0, 16));
                if (const auto* gap = std::get_if<Gap>(&*item))
                    lines.push_back(std::string(name(gap->reason)) + " " + std::to_string(gap->span.from.offset) +
                                    ".." + std::to_string(gap->span.to.offset));
                if (const auto* done = std::get_if<CaughtUp>(&*item))
                    lines.emplace_back(done->unreachable == 0 ? "caught up" : "incomplete");
                if (std::holds_alternative<Complaint>(*item)) lines.emplace_back("complaint");
            }
            world_.settle(node);
        }
        return lines;
    }
    void restart(World::Node& node) {
        world_.crash(node);
        world_.start(node);
        world_.run_for(2s);
    }
    static std::string path_with(World::Node& node, std::string_view text) {
        const auto has = [&](const auto& file) {
            return base::as_text(file.second).find(text) != std::string_view::npos;
        };
        return std::ranges::find_if(node.disk.files, has)->first;
    }
    static base::Bytes& file_with(World::Node& node, std::string_view text) {
        return node.disk.files.at(path_with(node, text));
    }
    static std::string troubles_of(const World::Node& node) {
        std::string all;
        for (const auto& [subject, text] : node.troubles)
            all += text + '\n';
        return all;
    }
    // The keeper has all that it will get, and the node is gone for good.
    void retire(World::Node& node) {
        world_.run_for(2s);
        world_.crash(node);
        world_.run_for(4s);
    }
    static void damage(World::Node& node, std::string_view text) {
        base::Bytes& file = file_with(node, text);
        file[base::as_text(file).find(text)] ^= 1U;
    }

    World world_{1};
    std::uint64_t tokens_ = 0;
    std::map<std::uint64_t, std::string> acks_;
};

}  // namespace grapevine::services::topics

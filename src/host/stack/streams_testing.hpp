#pragma once

// A gateway and two brokers whose applications use streams by name.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "host/stack/services.hpp"
#include "host/stack/stack.hpp"
#include "kernel/transport/mesh_sessions.hpp"
#include "net/quic/flow_control.hpp"
#include "net/quic/quic_types.hpp"
#include "services/delivery/byte_streams.hpp"
#include "services/delivery/local_streams.hpp"

namespace grapevine::stack::streams_testing {

using namespace std::chrono_literals;
using delivery::Disposition;
using delivery::Ending;
using delivery::MessageKind;
using node::Last;

inline base::Bytes pattern(std::size_t size) {
    base::Bytes bytes(size);
    for (std::size_t i = 0; i < size; ++i)
        bytes[i] = static_cast<std::uint8_t>(i * 31 + i / 257);
    return bytes;
}

// What an application of one member has seen and wants.
struct App {
    enum class Taking : std::uint8_t { takes, refuses, silent };
    enum class Reading : std::uint8_t { reads, echoes, never };
    Taking taking = Taking::takes;
    Reading reading = Reading::reads;
    std::map<delivery::MessageSequence, delivery::Finished> ends;
    std::vector<ByteStreamRef> taken;
    std::map<ByteStreamRef, base::Bytes> received;
    std::map<ByteStreamRef, base::Bytes> owed;  // Echoes that had no room.
    std::map<ByteStreamRef, bool> finished;
    std::map<ByteStreamRef, StreamOver> over;
    int rooms = 0;
};

class Streams : public ::testing::Test {
protected:
    void SetUp() override {
        cluster_.add("mesh1", "gateway", {});
        for (int i = 0; i < 2; ++i)
            cluster_.add("mesh1", "broker", {0});
        for (std::size_t i = 0; i < cluster_.size(); ++i)
            ASSERT_EQ(cluster_.stack(i).services()->delivery.serve("", delivery::Service{}, cluster_.now()),
                      base::Admitted::yes);
        apps_.resize(cluster_.size());
        ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({0, 1, 2}); }, 1s));
    }

    std::string name(std::size_t index) { return cluster_.stack(index).node().own_name(); }

    delivery::MessageSequence submit(const std::string& to, MessageKind kind = MessageKind::stream,
                                     base::Duration deadline = 5s, std::size_t from = 0) {
        delivery::Submission wanted{{to}, kind, {}, {}, {}};
        wanted.options.deadline = deadline;
        const auto id = cluster_.stack(from).services()->delivery.submit(std::move(wanted), cluster_.now());
        EXPECT_TRUE(id);
        cluster_.settle(from);
        return id ? id->sequence : delivery::MessageSequence{};
    }

    void hear(std::size_t index, const Event& event) {
        App& app = apps_[index];
        if (const auto* end = report_in<delivery::Finished>(event)) app.ends[end->message] = *end;
        if (const auto* handle = report_in<delivery::Handle>(event)) take(index, *handle);
        const auto* stream = std::get_if<ByteStreamEvent>(&event);
        if (stream == nullptr) return;
        if (const auto* bytes = std::get_if<StreamBytes>(stream)) read(index, *bytes);
        if (const auto* room = std::get_if<StreamRoom>(stream)) {
            ++app.rooms;
            push(index, room->stream);
        }
        if (const auto* over = std::get_if<StreamOver>(stream))
            EXPECT_TRUE(app.over.emplace(over->stream, *over).second) << "an end comes once";
    }

    void take(std::size_t index, const delivery::Handle& handle) {
        App& app = apps_[index];
        if (handle.kind == MessageKind::stream && app.taking == App::Taking::silent) return;
        const bool takes = handle.kind != MessageKind::stream || app.taking == App::Taking::takes;
        cluster_.stack(index).services()->delivery.answer(
            handle.handle, {takes ? Disposition::done : Disposition::refused, {}, {}, {}}, cluster_.now());
        if (handle.kind == MessageKind::stream && takes)
            app.taken.push_back(services::ByteStreams::ref_of(handle.handle));
    }

    void read(std::size_t index, const StreamBytes& bytes) {
        App& app = apps_[index];
        auto& all = app.received[bytes.stream];
        all.insert(all.end(), bytes.data.begin(), bytes.data.end());
        app.finished[bytes.stream] = app.finished[bytes.stream] || bytes.fin;
        if (app.reading == App::Reading::never) return;
        cluster_.stack(index).services()->streams.consume(bytes.stream, bytes.data.size(), cluster_.now());
        if (app.reading != App::Reading::echoes) return;
        auto& owed = app.owed[bytes.stream];
        owed.insert(owed.end(), bytes.data.begin(), bytes.data.end());
        push(index, bytes.stream);
    }

    // Writes what is owed, and finishes after the peer has.
    void push(std::size_t index, const ByteStreamRef& stream) {
        auto& owed = apps_[index].owed[stream];
        const auto last = apps_[index].finished[stream] ? Last::yes : Last::no;
        const auto taken = cluster_.stack(index).services()->streams.write(stream, owed, last, cluster_.now());
        if (taken) owed.erase(owed.begin(), owed.begin() + static_cast<std::ptrdiff_t>(*taken));
    }

    void hear_all() {
        for (bool any = true; any;) {
            any = false;
            for (std::size_t i = 0; i < cluster_.size(); ++i) {
                auto events = std::exchange(cluster_.member(i).events, {});
                for (const auto& event : events)
                    hear(i, event);
                if (events.empty()) continue;
                any = true;
                cluster_.settle(i);
            }
        }
    }

    bool run_until(const std::function<bool()>& condition, base::Duration limit = 30s) {
        return cluster_.run_until(
            [&] {
                hear_all();
                return condition();
            },
            limit);
    }
    void run_for(base::Duration time) {
        const auto end = cluster_.now() + time;
        run_until([&] { return cluster_.now() >= end; }, time);
    }

    // Opens a stream to a member, and waits until both have it.
    ByteStreamRef open(std::size_t to = 1, std::size_t from = 0) {
        const std::size_t before = apps_[to].taken.size();
        const auto message = submit(name(to), MessageKind::stream, 5s, from);
        EXPECT_TRUE(run_until([&] { return apps_[from].ends.contains(message); }));
        EXPECT_EQ(apps_[from].ends[message].ending, Ending::acknowledged);
        EXPECT_EQ(apps_[to].taken.size(), before + 1);
        return services::ByteStreams::ref_of(message);
    }

    // Opens so many at once.
    std::vector<ByteStreamRef> open_many(std::size_t count) {
        const std::size_t before = apps_[0].ends.size();
        std::vector<ByteStreamRef> streams;
        for (std::size_t i = 0; i < count; ++i)
            streams.push_back(services::ByteStreams::ref_of(submit(name(1))));
        EXPECT_TRUE(run_until([&] { return apps_[0].ends.size() == before + count; }));
        return streams;
    }

    // Writes as room becomes free.
    void send(std::size_t from, const ByteStreamRef& stream, base::Bytes bytes) {
        apps_[from].owed[stream] = std::move(bytes);
        push(from, stream);
        cluster_.settle(from);
    }

    Ending request(std::size_t to, base::Duration deadline = 5s) {
        const auto message = submit(name(to), MessageKind::request, deadline);
        EXPECT_TRUE(run_until([&] { return apps_[0].ends.contains(message); }));
        return apps_[0].ends[message].ending;
    }

    // Writes until nothing more is taken for a while; how much that was.
    std::size_t fill(std::size_t index, const ByteStreamRef& stream) {
        const base::Bytes piece(64 * 1024, 'x');
        std::size_t all = 0;
        for (int quiet = 0; quiet < 20;) {
            const auto taken = cluster_.stack(index).services()->streams.write(stream, piece, Last::no, cluster_.now());
            EXPECT_TRUE(taken);
            quiet = taken && *taken > 0 ? 0 : quiet + 1;
            all += taken.value_or(0);
            cluster_.settle(index);
            run_for(10ms);
        }
        return all;
    }

    std::uint64_t counter(std::size_t index, std::string_view wanted) {
        for (const auto& f : cluster_.stack(index).named_counters())
            if (f.name == wanted) return f.value;
        ADD_FAILURE() << "no counter " << wanted;
        return 0;
    }
    std::uint64_t alive(std::size_t index, telemetry::Kind kind) {
        return cluster_.stack(index).ledger()[kind].alive();
    }

    void expect_nothing_left() {
        for (std::size_t i = 0; i < cluster_.size(); ++i)
            EXPECT_EQ(alive(i, telemetry::Kind::byte_stream), 0U) << i;
    }

    // Sends `size` bytes through an echo, and checks what comes back and how it ends.
    void expect_echo(std::size_t to, std::size_t size, base::Duration limit) {
        apps_[to].reading = App::Reading::echoes;
        const ByteStreamRef stream = open(to);
        const base::Bytes sent = pattern(size);
        apps_[0].owed[stream] = sent;
        apps_[0].finished[stream] = true;  // Finishes when all is written.
        push(0, stream);
        cluster_.settle(0);
        EXPECT_TRUE(run_until([&] { return apps_[0].over.contains(stream) && apps_[to].over.size() == 1; }, limit));
        EXPECT_EQ(apps_[0].received[stream], sent);
        EXPECT_EQ(apps_[0].over[stream].ending, StreamEnding::finished);
        EXPECT_EQ(apps_[to].over.begin()->second.ending, StreamEnding::finished);
    }

    TestCluster cluster_{33};
    std::vector<App> apps_;
};

}  // namespace grapevine::stack::streams_testing

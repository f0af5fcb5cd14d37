// What the application hears and the log shows of members that come and go.

#include "api/cpp/node_events.hpp"
#include "platform/net/stream_io.hpp"

#include <array>
#include <cstdio>
#include <string>

#include <gtest/gtest.h>

namespace grapevine {
namespace {

base::EndpointId id_of(std::uint8_t first) {
    base::EndpointId id;
    id.bytes[0] = first;
    return id;
}
std::string name_of(const base::EndpointId& id) {
    return "mesh1.broker." + id.short_hex(6);
}

// What is written at the level `warn`, at which many run their nodes.
std::string logged(const stack::Event& event) {
    const auto [near_end, far_end] = io::socket_pair().value();
    io::Log log(*telemetry::Filter::parse("warn"), io::LogFormat::human, near_end.get());
    log_event(log, event, name_of);
    io::finish_sending(near_end.get());
    std::array<char, 4096> text{};
    io::wait_for({far_end.get()});
    return {text.data(), io::read_some(far_end.get(), text).bytes};
}

stack::DirectoryChanged removal(stack::EntryChange change) {
    stack::DirectoryChanged event;
    event.change = change;
    event.id = id_of(0xab);
    event.name = name_of(event.id);
    event.accusers = {id_of(0x11), id_of(0x22)};
    return event;
}

TEST(NodeEvents, ADeathIsAWarningWithItsAccusersByName) {
    const std::string line = logged(removal(stack::EntryChange::died));
    EXPECT_NE(line.find("died mesh1.broker.ab0000: accused by mesh1.broker.110000, mesh1.broker.220000"),
              std::string::npos)
        << line;
}

TEST(NodeEvents, AGracefulLeaveIsNone) {
    EXPECT_EQ(logged(removal(stack::EntryChange::left)), "");
}

TEST(NodeEvents, ANeighbourHasItsName) {
    const auto event = to_node_event(stack::MeshNeighborChanged{stack::NeighborChange::down, id_of(0xab)}, name_of);
    ASSERT_TRUE(event);
    EXPECT_EQ(event->kind, NodeEvent::Kind::neighbor_down);
    EXPECT_EQ(event->name, "mesh1.broker.ab0000");
}

}  // namespace
}  // namespace grapevine

// A node with all flags, variables and signals of `grapevine node`, which writes to a broker once a second:
//   writer --mesh mesh1 --seed TICKET

#include <array>
#include <chrono>
#include <cstdint>
#include <iostream>

#include <grapevine/grapevine.hpp>

namespace {

void keep_writing(grapevine::Node& node) {
    constexpr std::array<std::uint8_t, 2> kPayload{'h', 'i'};
    const auto sent = node.send("mesh1.broker", kPayload, {}, [](const grapevine::Delivery& delivery) {
        std::cerr << to_text(delivery.ending) << '\n';
    });
    if (!sent) std::cerr << sent.error().message << '\n';
    node.loop().after(std::chrono::seconds(1), [&node] { keep_writing(node); });
}

}  // namespace

int main(int argc, char** argv) {
    const auto begin = [](grapevine::Node& node) {
        keep_writing(node);
        return grapevine::Status();
    };
    return grapevine::node_main({.type = "writer", .on_start = begin}, argc, argv);
}

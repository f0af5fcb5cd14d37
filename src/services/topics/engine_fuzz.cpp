// Arbitrary frames from a reader and from a holder, and arbitrary files, never break an engine.

#include <cstddef>
#include <cstdint>

#include "services/topics/world_testing.hpp"

using namespace grapevine;
using namespace grapevine::services::topics;
using namespace std::chrono_literals;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const base::ByteView input = base::ByteView(data, size).subspan(1);
    World world(1);
    World::Node &publisher = world.add({true}), &keeper = world.add({true, {"**"}});
    const wire::SegmentName name{static_cast<wire::SegmentName::Kind>(data[0] / 4 % 3), 1, {1, 0}, 9};
    if (data[0] % 4 == 0)
        publisher.disk
            .files[data[0] >= 128 ? std::string(kStateFile) : wire::segment_path({publisher.key.id(), "a"}, name)]
            .assign(input.begin(), input.end());
    for (World::Node* node : {&publisher, &keeper}) {
        world.start(*node);
        world.run_for(1s);
        (void)node->engine->publish("a/x", {}, input, AckRequest{0, 1});
        (void)node->engine->subscribe({"**", {}, {}}, wire::ReaderRole::subscriber);
        (void)node->engine->join({"g", "a/**"});
        world.settle(*node);
    }
    world.run_for(1s);
    // On one of the links that are open by now, in either direction.
    World::Node& victim = data[0] % 4 == 1 ? publisher : keeper;
    if (data[0] % 4 != 0) victim.inject(data[0] / 8U, input);
    world.settle(victim);
    world.run_for(2min);
    return 0;
}

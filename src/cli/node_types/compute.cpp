#include <grapevine/node.hpp>

#include "cli/node_types/presets.hpp"

int main(int argc, char** argv) {
    return grapevine::node_main(grapevine::apps::preset_of("compute"), argc, argv);
}

#include "cli/command.hpp"

int main(int argc, char** argv) {
    return grapevine::apps::run_program(grapevine::apps::all_commands(), argc, argv);
}

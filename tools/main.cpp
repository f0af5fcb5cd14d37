#include "tools/program.hpp"

int main(int argc, char** argv) {
    return grapevine::apps::run_program(grapevine::apps::commands_with_tools(), argc, argv);
}

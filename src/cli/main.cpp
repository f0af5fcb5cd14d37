#include "cli/command.hpp"
#include "platform/process/host_service.hpp"

int main(int argc, char** argv) {
    return grapevine::io::run_main(argc, argv, [](int count, char** words) {
        return grapevine::apps::run_program(grapevine::apps::all_commands(), count, words);
    });
}

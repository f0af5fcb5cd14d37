// `grapevine lab nat`: executes the lab's Python program, which the tests use too (docs/reference/nat-lab.md).

#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

#include "base/durations.hpp"
#include "cli/shared/programs.hpp"
#include "platform/process/process.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kLabFolder = "tests/nat_lab";
constexpr const char* kInstalledLabFolder = "../share/grapevine/nat_lab";  // Relative to the program's folder.
constexpr base::DurationRange kShowFor{std::chrono::seconds(1), std::chrono::hours(24)};

base::Result<std::filesystem::path> lab_folder(const std::filesystem::path& programs) {
    for (const std::filesystem::path& folder : {programs / kInstalledLabFolder, std::filesystem::path(kLabFolder)}) {
        std::error_code ignored;
        if (std::filesystem::is_directory(folder, ignored)) return folder.lexically_normal();
    }
    return base::fail(base::ErrorCode::not_found, "the NAT lab is not installed beside this program, and there is no " +
                                                      std::string(kLabFolder) + " here");
}

// The command line of the Python program.
base::Result<std::vector<std::string>> lab_words(const cli::Parsed& parsed) {
    const auto programs = program_dir();
    if (!programs) return tl::unexpected(programs.error());
    const auto folder = lab_folder(*programs);
    if (!folder) return tl::unexpected(folder.error());
    const auto command = find_program(kCommandProgram);
    if (!command) return tl::unexpected(command.error());
    std::vector<std::string> words{"python3", folder->string(), "--grapevine=" + command->string()};
    if (parsed.has("--kinds")) words.push_back("--kinds=" + parsed.text("--kinds"));
    if (parsed.has("--list")) words.emplace_back("--list");
    if (parsed.has("--json")) words.emplace_back("--json");
    if (parsed.has("--for")) {
        const auto time = base::parse_duration("--for", parsed.text("--for"), kShowFor);
        if (!time) return tl::unexpected(time.error());
        words.push_back("--for=" + std::to_string(std::chrono::ceil<std::chrono::seconds>(*time).count()));
    }
    return words;
}

int run_lab_nat(const cli::Parsed& parsed) {
    if (!io::kIsLinux)
        return cli::fail_with({base::ErrorCode::failed, "lab nat: needs the network namespaces of Linux"});
    if (parsed.has("--json") && !parsed.has("--for") && !parsed.has("--list"))
        return cli::fail_with(base::Error{base::ErrorCode::invalid, "--json: needs --for or --list"});
    auto words = lab_words(parsed);
    if (!words) return cli::fail_with(words.error());
    std::vector<char*> arguments;
    for (std::string& word : *words)
        arguments.push_back(word.data());
    arguments.push_back(nullptr);
    io::set_variable("PYTHONDONTWRITEBYTECODE", "1");  // The folder may belong to a package.
    const base::Error error = io::replace_process(arguments[0], arguments.data());
    return cli::fail_with(base::Error{base::ErrorCode::failed, error.message + ": the NAT lab needs it, and iproute2"});
}

}  // namespace

Command lab_nat_command() {
    return {.name = "lab nat",
            .details =
                "Starts nodes in two homes and a data centre, which are network namespaces of this machine, and says "
                "which of them reach each other, and how. No packet leaves the machine. It needs root and python3.",
            .codes = "0 done, 1 failed, 2 usage, 4 the lab is not installed, 5 not root",
            .flags = {{"--kinds", cli::Arity::one, "KIND,...", "the router of each home", "port-restricted,symmetric"},
                      {"--list", cli::Arity::none, "", "list the kinds of routers instead"},
                      {"--for", cli::Arity::one, "TIME", "end after this long (default: until Ctrl-C)"},
                      {"--json", cli::Arity::none, "", "one JSON object at the end"}},
            .run = run_lab_nat};
}

}  // namespace grapevine::apps

#include "platform/process/host_service.hpp"

#include <filesystem>

#include "base/encoding.hpp"
#include "platform/process/spawn_process.hpp"

namespace grapevine::io {

namespace {

constexpr const char* kHostUnit = "grapevine@default";

base::Status systemctl(std::vector<std::string> words) {
    const std::string subject = "systemctl " + base::joined(words, " ");
    words.insert(words.begin(), "/bin/systemctl");
    const auto child = spawn_process(words);
    if (!child) return tl::unexpected(child.error());
    std::string said;
    while (!wait_for({child->ended.get()}, std::chrono::milliseconds(100)))
        drain(child->out.get(), [](std::string_view) {});
    drain(child->err.get(), [&](std::string_view text) { said += text; });
    if (exit_code_of(reap(*child)) == 0) return {};
    return base::fail(subject + ": " + base::printable(base::trimmed(said), 256));
}

}  // namespace

HostServiceWords host_service_words() {
    return {kHostUnit, std::string("journalctl -u ") + kHostUnit, "usermod -aG grapevine USER"};
}

bool has_host_service() {
    std::error_code ignored;
    return std::filesystem::exists("/run/systemd/system", ignored) && systemctl({"cat", kHostUnit});
}

base::Status stop_host_service() {
    return systemctl({"stop", kHostUnit});
}

base::Status start_host_service() {
    const base::Status started = systemctl({"restart", "--no-block", kHostUnit});
    return started ? systemctl({"enable", kHostUnit}) : started;
}

int run_main(int argc, char** argv, const std::function<int(int, char**)>& main) {
    return main(argc, argv);
}

}  // namespace grapevine::io

#include "cli/members/host_service.hpp"

#include "api/cpp/node_main_settings.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "host/files/data_dir.hpp"
#include "platform/loop/clock.hpp"
#include "platform/process/process.hpp"
#include "platform/process/spawn_process.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kHostUnit = "grapevine@default";
constexpr base::Duration kServiceStartMax = std::chrono::seconds(20);

base::Status systemctl(std::vector<std::string> words) {
    const std::string subject = "systemctl " + base::joined(words, " ");
    words.insert(words.begin(), "/bin/systemctl");
    const auto child = io::spawn_process(words);
    if (!child) return tl::unexpected(child.error());
    std::string said;
    while (!io::wait_for({child->pidfd.get()}, std::chrono::milliseconds(100)))
        io::drain(child->out.get(), [](std::string_view) {});
    io::drain(child->err.get(), [&](std::string_view text) { said += text; });
    if (io::exit_code_of(io::reap(*child)) == 0) return {};
    return base::fail(subject + ": " + base::printable(base::trimmed(said), 256));
}

}  // namespace

std::unique_ptr<HostService> HostService::find(const cli::Parsed& parsed, const std::filesystem::path& data_dir) {
    std::error_code ignored;
    const bool applies = !parsed.has(kForegroundFlag.name) && io::is_superuser() && data_dir == cli::kHostNodeDir &&
                         std::filesystem::exists("/run/systemd/system", ignored) && systemctl({"cat", kHostUnit});
    return applies ? std::make_unique<HostService>() : nullptr;
}

HostService::~HostService() {
    if (!was_stopped_ || has_started_) return;
    io::act_as_superuser();
    if (const auto started = systemctl({"start", "--no-block", kHostUnit}); !started)
        cli::complain(started.error().message);
}

base::Status HostService::stop() {
    if (!host::data_dir_holder(cli::kHostNodeDir)) return {};
    io::defer_interrupts();
    was_stopped_ = true;
    return systemctl({"stop", kHostUnit});
}

// The service counts as started only when it has a neighbour, so wait for its control socket instead.
int HostService::start() {
    io::act_as_superuser();
    has_started_ = true;
    base::Status started = systemctl({"restart", "--no-block", kHostUnit});
    if (started) started = systemctl({"enable", kHostUnit});
    if (!started) return cli::fail_with(started.error());
    for (const base::TimePoint until = io::read_clock() + kServiceStartMax; io::read_clock() < until;) {
        if (const auto status = ask(connect_to(cli::kHostNodeDir, kServiceStartMax), R"({"op":"status"})")) {
            const std::string host = text_in(status->value, "host");
            return print(text_in(status->value, "name") + (host.empty() ? "" : " (" + host + ")") +
                         " runs as the service " + kHostUnit +
                         ", also after a reboot\nto let a user use it: usermod -aG grapevine USER\n");
        }
        io::wait_for(io::Awaited(), std::chrono::milliseconds(50));
    }
    return cli::fail_with({base::ErrorCode::failed,
                           std::string("the service has not started; 'journalctl -u ") + kHostUnit + "' says why"});
}

}  // namespace grapevine::apps

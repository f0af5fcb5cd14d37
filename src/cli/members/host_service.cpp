#include "cli/members/host_service.hpp"

#include "api/cpp/node_main_settings.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "host/files/data_dir.hpp"
#include "platform/files/places.hpp"
#include "platform/loop/clock.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/host_service.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

constexpr base::Duration kServiceStartMax = std::chrono::seconds(20);

}  // namespace

std::unique_ptr<HostService> HostService::find(const cli::Parsed& parsed, const std::filesystem::path& data_dir) {
    const bool applies = !parsed.has(kForegroundFlag.name) && io::is_superuser() && data_dir == io::host_node_dir() &&
                         io::has_host_service();
    return applies ? std::make_unique<HostService>() : nullptr;
}

HostService::~HostService() {
    if (!was_stopped_ || has_started_) return;
    io::act_as_superuser();
    if (const auto started = io::start_host_service(); !started) cli::complain(started.error().message);
}

base::Status HostService::stop() {
    if (!host::data_dir_holder(io::host_node_dir())) return {};
    io::defer_interrupts();
    was_stopped_ = true;
    return io::stop_host_service();
}

// The service counts as started only when it has a neighbour, so wait for its control socket instead.
int HostService::start() {
    io::act_as_superuser();
    has_started_ = true;
    if (const auto started = io::start_host_service(); !started) return cli::fail_with(started.error());
    const io::HostServiceWords words = io::host_service_words();
    for (const base::TimePoint until = io::read_clock() + kServiceStartMax; io::read_clock() < until;) {
        if (const auto status = ask(connect_to(io::host_node_dir(), kServiceStartMax), R"({"op":"status"})")) {
            const std::string host = text_in(status->value, "host");
            return print(text_in(status->value, "name") + (host.empty() ? "" : " (" + host + ")") +
                         " runs as the service " + words.name +
                         ", also after a reboot\nto let a user use it: " + words.to_add_user + '\n');
        }
        io::wait_for(io::Awaited(), std::chrono::milliseconds(50));
    }
    return cli::fail_with(
        {base::ErrorCode::failed, "the service has not started; '" + words.to_read_log + "' says why"});
}

}  // namespace grapevine::apps

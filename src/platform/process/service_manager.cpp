#include "platform/process/service_manager.hpp"

#include <algorithm>
#include <cerrno>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "platform/net/unix_sockets.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kStatusBytesMax = 400;

std::string_view value_of(const Environment& environment, const char* name) {
    const char* text = environment(name);
    return text == nullptr ? std::string_view() : std::string_view(text);
}

std::optional<std::uint64_t> parse_positive(std::string_view text) {
    const auto value = base::to_number<std::uint64_t>(text);
    return value == 0U ? std::nullopt : value;
}

}  // namespace

ServiceManager::ServiceManager(const Environment& environment, std::int64_t pid, std::vector<std::string>& warnings) {
    if (const std::string_view address = value_of(environment, "NOTIFY_SOCKET"); !address.empty())
        open(address, warnings);
    read_watchdog(environment, pid, warnings);
}

void ServiceManager::open(std::string_view address, std::vector<std::string>& warnings) {
    const bool abstract = address.front() == '@' && address.size() > 1;
    if ((!abstract && address.front() != '/') || !unix_addr(std::string(address))) {
        warnings.push_back(
            "NOTIFY_SOCKET: '" + base::printable(address) +
            "' is neither an absolute path nor an abstract socket; the service manager gets no notifications");
        return;
    }
    Fd socket = open_socket(AF_UNIX, SOCK_DGRAM);
    if (!socket.valid()) {
        warnings.push_back(system_error("NOTIFY_SOCKET", "cannot be used", errno).message);
        return;
    }
    address_ = address;
    if (abstract) address_.front() = '\0';
    socket_ = std::move(socket);
}

void ServiceManager::read_watchdog(const Environment& environment, std::int64_t pid,
                                   std::vector<std::string>& warnings) {
    const std::string_view period = value_of(environment, "WATCHDOG_USEC");
    const std::string_view whose = value_of(environment, "WATCHDOG_PID");
    if (period.empty() || (!whose.empty() && parse_positive(whose) != static_cast<std::uint64_t>(pid)))
        return;  // There is no watchdog, or we inherited its variables from the process that it watches.
    const auto microseconds = parse_positive(period);
    if (!microseconds || *microseconds > static_cast<std::uint64_t>(INT64_MAX) / 1000) {
        warnings.push_back("WATCHDOG_USEC: '" + base::printable(period) +
                           "' is not a number of microseconds; the watchdog gets no keep-alives");
        return;
    }
    if (!is_present()) {
        warnings.emplace_back("WATCHDOG_USEC: is set, but no usable NOTIFY_SOCKET; the watchdog gets no keep-alives");
        return;
    }
    const base::Duration half = std::chrono::microseconds(*microseconds) / 2;
    if (half < kSignEveryMin) {
        warnings.push_back("WATCHDOG_USEC: '" + base::printable(period) +
                           "' is too short; keep-alives are sent ten times a second");
    }
    sign_every_ = std::max(half, kSignEveryMin);
}

bool ServiceManager::tell(std::string_view assignments) const {
    if (!is_present()) return false;
    const NativeAddr to = unix_addr(address_).value();
    return ::sendto(socket_.get(), assignments.data(), static_cast<socklen_t>(assignments.size()), 0, to.get(),
                    to.length) >= 0;
}

std::string status_assignment(std::string_view text) {
    return "STATUS=" + base::printable(text, kStatusBytesMax);
}

}  // namespace grapevine::io

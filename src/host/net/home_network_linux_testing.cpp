#include "host/net/home_network_testing.hpp"

#include <array>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <string_view>
#include <thread>

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include "base/assert.hpp"

namespace grapevine::host {

namespace {

// Where miniupnpd puts its rules.
constexpr std::string_view kTables = R"(table inet filter {
    chain forward { type filter hook forward priority 0; policy accept; jump miniupnpd; }
    chain miniupnpd { }
    chain prerouting { type nat hook prerouting priority -100; policy accept; jump prerouting_miniupnpd; }
    chain postrouting { type nat hook postrouting priority 100; policy accept; jump postrouting_miniupnpd; }
    chain prerouting_miniupnpd { }
    chain postrouting_miniupnpd { }
})";

constexpr std::string_view kSettings = R"(ext_ifname=wan
listening_ip=lan
secure_mode=yes
system_uptime=no
uuid=8e4a1b6c-0000-4000-8000-000000000001
port=5000
)";

bool shell(const std::string& command) {
    return std::system(command.c_str()) == 0;
}

io::Fd new_namespace() {
    GRAPEVINE_ASSERT(::unshare(CLONE_NEWNET) == 0, "a network namespace can be had");
    return io::Fd(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
}

std::string path_of(const io::Fd& fd) {
    return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd.get());
}

void put_file(const std::filesystem::path& path, const std::string& text) {
    std::ofstream(path) << text;
}

}  // namespace

std::string HomeNetwork::cannot() {
    if (::geteuid() != 0) return "only root can make network namespaces";
    if (!shell("command -v miniupnpd nft ip nsenter >/dev/null"))
        return "miniupnpd (package miniupnpd-nftables), nft, ip or nsenter is missing";
    return shell("unshare --net true 2>/dev/null") ? "" : "no network namespaces here";
}

void HomeNetwork::run(const std::function<void(HomeNetwork&)>& test) {
    // style: allow thread, because a namespace belongs to one.
    std::thread([&] {
        HomeNetwork home;
        test(home);
    }).join();
}

HomeNetwork::HomeNetwork() : router_(new_namespace()) {
    const io::Fd home = new_namespace();
    put_file(dir_.path() / "tables.nft", std::string(kTables));
    const bool made = shell("ip link set lo up && ip link add eth0 type veth peer name lan netns " + path_of(router_) +
                            " && ip address add 192.168.77.2/24 dev eth0 && ip link set eth0 up") &&
                      on_router(
                          "ip link set lo up && ip address add 192.168.77.1/24 dev lan && ip link set lan up"
                          " && ip link add wan type veth peer name internet && ip address add 5.6.7.8/24 dev wan"
                          " && ip link set wan up && ip link set internet up && nft -f " +
                          (dir_.path() / "tables.nft").string()) &&
                      shell("ip route add default via 192.168.77.1");
    GRAPEVINE_ASSERT(made, "a home network can be made");
}

bool HomeNetwork::on_router(const std::string& command) {
    return shell("nsenter --net=" + path_of(router_) + " sh -c '" + command + "'");
}

void HomeNetwork::rename_gateway() {
    GRAPEVINE_ASSERT(
        on_router("ip address add 192.168.77.66/24 dev lan") && shell("ip route replace default via 192.168.77.66"),
        "a router can have two addresses");
}

bool HomeNetwork::is_forwarded(std::uint16_t port) {
    return on_router("nft list chain inet filter prerouting_miniupnpd | grep -q \"dport " + std::to_string(port) +
                     " dnat ip to 192.168.77.2\"");
}

void HomeNetwork::start_router(Speaks speaks) {
    const std::string settings = (dir_.path() / "miniupnpd.conf").string();
    put_file(settings, std::string(kSettings) +
                           "enable_upnp=yes\nenable_natpmp=" + (speaks == Speaks::all ? "yes" : "no") + "\n");
    const std::string command = "echo $$; exec nsenter --net=" + path_of(router_) + " miniupnpd -d -f " + settings +
                                " -P " + (dir_.path() / "pid").string() + " 2>&1";
    output_ = ::popen(command.c_str(), "re");
    GRAPEVINE_ASSERT(output_ != nullptr, "a shell can be started");
    const std::string_view ready = speaks == Speaks::all ? "Listening for NAT-PMP/PCP" : "HTTP listening on port";
    std::array<char, 512> line{};
    while (std::fgets(line.data(), line.size(), output_) != nullptr) {
        const std::string_view text(line.data());
        if (pid_ == 0) std::from_chars(text.data(), text.data() + text.size(), pid_);
        if (text.find(ready) != std::string_view::npos) return;
    }
    GRAPEVINE_ASSERT(false, "miniupnpd starts");
}

void HomeNetwork::stop_router() {
    if (output_ == nullptr) return;
    ::kill(pid_, SIGTERM);
    ::pclose(output_);
    output_ = nullptr;
    pid_ = 0;
}

}  // namespace grapevine::host

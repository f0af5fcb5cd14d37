#include "net/paths/router.hpp"

#include "net/paths/likelihood.hpp"

namespace grapevine::paths {

namespace {

constexpr std::uint16_t kFirstUserPort = 1024;

bool pcp_epoch_goes_on(std::int64_t server_delta, std::int64_t client_delta) {
    if (server_delta < -1) return false;  // Allow one second backwards for reordered datagrams.
    return client_delta + 2 >= server_delta - server_delta / 16 && server_delta + 2 >= client_delta - client_delta / 16;
}

}  // namespace

bool is_public(const wire::Ipv4& ip) {
    const auto addr = base::SocketAddr::v4(ip[0], ip[1], ip[2], ip[3], 0);
    return !is_private(addr) && ip[0] != 0 && ip[0] != 127 && ip[0] < 224;
}

std::optional<std::string> fault_of_external(const wire::Ipv4& address, std::uint16_t port, std::uint16_t local_port) {
    if (!is_public(address)) return "the router's own address " + wire::ipv4_text(address) + " is not public";
    if (port == 0 || (port < kFirstUserPort && local_port >= kFirstUserPort))
        return "refused: the router offers port " + std::to_string(port);
    return std::nullopt;
}

bool RouterEpoch::goes_on(wire::MappingProtocol protocol, std::uint32_t epoch, base::TimePoint now) {
    const std::optional<Seen> before = last_;
    last_ = Seen{epoch, now};
    if (!before) return true;
    const std::int64_t server_delta = last_->epoch - before->epoch;
    const std::int64_t client_delta = std::chrono::duration_cast<std::chrono::seconds>(now - before->at).count();
    if (protocol == wire::MappingProtocol::pcp) return pcp_epoch_goes_on(server_delta, client_delta);
    return server_delta + 2 >= client_delta * 7 / 8;
}

}  // namespace grapevine::paths

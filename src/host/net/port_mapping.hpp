#pragma once

// Asks the home router to forward a node's UDP port, by running net/paths/port_mapper.hpp on real sockets.
//
// UPnP uses this loop's HTTP client. libminiupnpc would need a thread, because its functions block for seconds, and it
// would fetch any URL that a device on the network names.
//
// Between requests it costs an hourly timer and no socket. A mapping by PCP or NAT-PMP keeps one socket, to hear when
// the router restarts.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/http/http_client.hpp"
#include "net/paths/port_mapper.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/udp_socket.hpp"

namespace grapevine::host {

struct PortMapped {
    base::SocketAddr external;
    base::TimePoint until;
    std::string_view protocol;  // "pcp", "nat-pmp", "upnp"
};

// Whether a router can forward to a socket bound to this address. It must be IPv4, on all interfaces or the one facing
// the router. Do not create a PortMapping otherwise, especially for loopback.
bool can_be_mapped(const base::SocketAddr& bound);

class PortMapping {
public:
    // Longest wait for the router to confirm a deletion. Matches the time a node takes to leave.
    static constexpr base::Duration kEndMax = std::chrono::milliseconds(1400);

    // Maps a node's IPv4 port. `changed` is called on the loop, at the end of a turn, when the mapping is created,
    // changed or lost. It may destroy this object.
    PortMapping(io::Runtime& runtime, std::uint16_t local_port, std::function<void()> changed,
                const paths::PortMapperConfig& config = {});
    // Deletes the mapping, except with UPnP, which needs a round trip; see end().
    ~PortMapping();
    PortMapping(const PortMapping&) = delete;
    PortMapping& operator=(const PortMapping&) = delete;

    [[nodiscard]] const std::optional<PortMapped>& mapped() const { return mapped_; }
    // Why there is no mapping: "no gateway", "the router speaks none of PCP, NAT-PMP, UPnP" or "refused: ...". Empty if
    // the port is mapped.
    [[nodiscard]] std::string_view why_not() const { return mapper_.why_not(); }
    // Requests the mapping again immediately, unless end() was called.
    void network_changed();
    // Deletes the mapping, with any protocol. is_ending() is true while a response is awaited, for at most kEndMax.
    // `changed` is called when it becomes false.
    void end();
    [[nodiscard]] bool is_ending() const { return has_ended_ && !calls_.empty(); }

private:
    template <typename Input>
    void step(Input input);
    void carry_out(const paths::FindGateway& effect, paths::PortMapperEffects& more);
    void carry_out(const paths::AskRouter& effect, paths::PortMapperEffects& more);
    void carry_out(const paths::SearchRouter& effect, paths::PortMapperEffects& more);
    void carry_out(const paths::CallRouter& effect, paths::PortMapperEffects& more);
    void carry_out(const paths::MappingChanged& effect, paths::PortMapperEffects& more);
    void send(const base::SocketAddr& to, base::ByteView datagram);
    void receive();
    void on_datagram(const base::SocketAddr& from, base::ByteView datagram);
    void listen();
    void hear();
    // Runs at the end of a turn. Opens and closes sockets as needed, and sets the timer.
    void settle();
    void close_socket();
    void close_announcements();

    io::Runtime& runtime_;
    std::function<void()> changed_;
    base::Rng rng_;
    paths::PortMapper mapper_;
    std::optional<paths::Gateway> gateway_;
    std::optional<PortMapped> mapped_;
    std::unique_ptr<io::UdpSocket> socket_;  // Open while a request is pending.
    io::FdWatch socket_watch_;
    io::Fd announcements_;  // Open while a PCP or NAT-PMP mapping exists.
    io::FdWatch announcements_watch_;
    std::deque<std::string> calls_;  // The bodies of pending UPnP requests, in the order they are served.
    std::unique_ptr<HttpClient> client_;
    io::Task timer_, settling_, giving_up_;
    bool has_ended_ = false;
    bool is_settling_ = false;
    bool has_changed_ = false;
};

}  // namespace grapevine::host

#pragma once

// The sockets of a relay server. It accepts connections, does TLS, and moves bytes between the clients and a
// relay::RelayServer, which implements the protocol.
//
// Rules
//  1. All clients share one SocketSet, which the runtime watches, so a client needs no timer, watch or buffer.
//     All ready clients are read in one turn, at most kReadBytes each.
//  2. The frames of one turn for one client are written together. Large frames, and those for which there is no memory,
//     are written at once from the read buffer.
//  3. A renewed certificate is used without a restart (http/served_certificate.hpp). Its files are also checked when a
//     client connects, at most every kFilesInterval.
//  4. Failures that the operator has to fix are logged. Strangers can cause all of them, so each kind is logged once in
//     kAdviceInterval.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "host/faults/relay_fault.hpp"
#include "host/http/served_certificate.hpp"
#include "host/http/tls_session.hpp"
#include "net/relay/relay_server.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/readiness.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::host {

struct RelayHostConfig {
    std::vector<base::SocketAddr> listen;
    std::string certificate_file, key_file;  // PEM. Both, or none for plain TCP.
    relay::RelayServerConfig server;
};

// Whether another program is using this TCP port.
[[nodiscard]] bool is_taken_for_relay(const base::SocketAddr& addr);

class DiscoveryHost;

class RelayHost {
public:
    static constexpr std::size_t kReadBytes = 256U * 1024U;
    static constexpr std::size_t kDirectBytes = 16U * 1024U;
    static constexpr base::Duration kFilesInterval = std::chrono::seconds(1);
    static constexpr base::Duration kAdviceInterval = std::chrono::minutes(10);
    // Limit on unsent bytes in the kernel per client. The rest is buffered here, under a limit shared by all clients.
    static constexpr int kKernelBytesMax = 256 * 1024;

    // `runtime` outlives the host. May lower server.clients_max to fit the process's limit on open files.
    static base::Result<std::unique_ptr<RelayHost>> start(io::Runtime& runtime, RelayHostConfig config);
    ~RelayHost();
    RelayHost(const RelayHost&) = delete;
    RelayHost& operator=(const RelayHost&) = delete;

    // Tells all clients to reconnect to the next process, and stops accepting. Calls `done` when all have left, or
    // after `patience`.
    void restart(base::Duration patience, std::function<void()> done);

    // Also serves QUIC address discovery at `addr` (discovery_host.hpp). Errors: as UdpSocket::bind().
    base::Status serve_discovery(const base::SocketAddr& addr);
    [[nodiscard]] std::vector<base::SocketAddr> discovery_bound() const;
    // Rechecks the certificate's files now.
    void refresh_certificate();

    // Injects a fault until set to `none`. The ports stay bound. Clients reconnect when the fault ends.
    void set_fault(RelayFault fault);

    [[nodiscard]] const std::vector<base::SocketAddr>& bound() const { return bound_; }
    // Sets the access policy, and disconnects the clients that it excludes.
    void set_access(relay::RelayAccess access) {
        server_.set_access(std::move(access));
        finish();
    }
    [[nodiscard]] relay::RelayServer& server() { return server_; }
    [[nodiscard]] const relay::RelayServer& server() const { return server_; }

private:
    using Ref = relay::RelayClientRef;
    struct Socket;
    struct Advice {
        std::uint64_t failures = 0;
        std::optional<base::TimePoint> given_at;
    };

    RelayHost(io::Runtime& runtime, RelayHostConfig config);
    base::Status open();
    base::Status listen(const base::SocketAddr& addr);
    void on_certificate_changed();
    void advise();
    [[nodiscard]] bool is_due(Advice& advice, std::uint64_t failures) const;

    void accept_from(std::size_t listener);
    void add_client(io::Fd fd, const base::SocketAddr& from);
    void pause_accepting(const base::Error& cause);
    Socket* find(Ref ref);
    void on_event(Ref ref, io::SocketSet::Events events);
    bool shake_hands(Socket& socket);
    void read(Socket& socket);
    void read_tls(Socket& socket);
    void put(Socket& socket, std::span<std::uint8_t> input);
    void write(Socket& socket);
    void want(Socket& socket);
    void close(Ref ref) { closing_.push_back(ref); }  // Deferred, because the socket may be in use.
    void drop(Ref ref);
    void close_all();
    void close_listener(std::size_t listener);
    io::StreamStep write_pieces(Socket& socket, std::span<const base::ByteView> pieces);
    void finish();
    void arm();

    io::Runtime& runtime_;
    const RelayHostConfig config_;
    relay::RelayServer server_;
    std::vector<io::Fd> listeners_;
    std::vector<base::SocketAddr> bound_;
    std::unique_ptr<ServedCertificate> certificate_;  // Null for plain TCP.
    std::unique_ptr<DiscoveryHost> discovery_;        // Null until serve_discovery().
    std::uint64_t certificates_refused_ = 0;
    Advice about_url_, about_upgrade_, about_certificate_;
    base::TimePoint files_seen_;
    std::vector<std::unique_ptr<Socket>> sockets_;  // By the slot of the client.
    io::SocketSet events_;
    std::vector<Ref> closing_;
    base::Bytes tls_spare_;  // Scratch buffer for TLS writes.
    RelayFault fault_ = RelayFault::none;
    io::Task timer_;
    base::TimePoint timer_when_;
    io::Task accept_task_;
    std::function<void()> gone_;  // The `done` callback of restart().
    io::Task gone_task_;
};

}  // namespace grapevine::host

#pragma once

// The UDP sockets at which a relay tells clients their public address (QUIC address discovery;
// docs/reference/relay.md). The protocol and its limits for strangers are those of a quic::Endpoint
// (net/quic/connection_discovery.cpp).

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "host/http/tls_stream.hpp"
#include "net/quic/endpoint.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/udp_socket.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

class DiscoveryHost {
public:
    // `runtime` outlives it.
    DiscoveryHost(io::Runtime& runtime, TlsIdentity identity);
    DiscoveryHost(const DiscoveryHost&) = delete;
    DiscoveryHost& operator=(const DiscoveryHost&) = delete;

    // Errors: as UdpSocket::bind().
    base::Status listen(const base::SocketAddr& addr);
    // Aborts handshakes in progress. Their clients retry.
    void set_identity(TlsIdentity identity);
    [[nodiscard]] std::vector<base::SocketAddr> bound() const;

private:
    struct Socket {
        std::unique_ptr<io::UdpSocket> udp;
        io::FdWatch watch;
    };

    void on_readable(io::UdpSocket& socket);
    void send(const quic::Transmit& batch);
    void finish();

    io::Runtime& runtime_;
    base::Rng rng_;
    telemetry::Ledger ledger_;
    TlsIdentity identity_;
    std::optional<quic::Endpoint> endpoint_;
    std::vector<Socket> sockets_;
    io::Task timer_;
};

}  // namespace grapevine::host

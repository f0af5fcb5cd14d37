#pragma once

// A byte stream to a named server. It resolves the name, tries the addresses in turn, and does the TLS handshake if the
// server uses TLS. Each address gets its share of the time until the deadline.
//
// With a proxy, it resolves and connects to the proxy instead, and requests a tunnel to the server.
//
//   closed -> resolving -> connecting -> (tunnelling) -> handshaking -> open
//
// Any failure and close() lead back to closed.

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "host/http/http_client.hpp"
#include "host/http/proxy.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/byte_stream.hpp"
#include "platform/net/host_resolver.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

class ClientStream {
public:
    // The callbacks run on the loop, as the stream's last action, so they may close or destroy the stream.
    struct Listener {
        std::function<void()> opened;
        std::function<void()> ready;                  // The stream is readable, or writable after await_writable().
        std::function<void(HttpError error)> failed;  // Opening failed, and the stream is closed.
    };
    struct Options {
        io::ResolverOptions resolver = {};
        AddressFilter refuses = {};                      // Rejects addresses. Not applied to a proxy.
        std::optional<telemetry::Kind> counted_as = {};  // The ledger kind of the stream's descriptor.
        // TCP connect timeout per address, if shorter than the address's share of the deadline.
        base::Duration connect_within = base::Duration::max();
        // How a proxy is used for a server without TLS. With `forwarding` the stream ends at the proxy.
        enum class PlainProxy : std::uint8_t { tunnel, forwarding };
        PlainProxy plain_proxy = PlainProxy::tunnel;
    };

    ClientStream(io::Runtime& runtime, HttpServer server, Options options, Listener listener);
    ~ClientStream() { close(); }
    ClientStream(const ClientStream&) = delete;
    ClientStream& operator=(const ClientStream&) = delete;

    // Returns a new, closed stream with the same server and options.
    [[nodiscard]] std::unique_ptr<ClientStream> to_same_server(Listener listener) const;

    void open(base::TimePoint deadline, std::optional<Proxy> proxy = std::nullopt);
    // Limits the segment size of later connections, in both directions. Use after losing a connection: the path may
    // drop large packets without an ICMP error (RFC 2923 section 2.1), which Linux does not detect by default.
    void use_small_segments() { has_small_segments_ = true; }
    void close();
    [[nodiscard]] bool is_open() const { return state_ == State::open; }
    // Whether the connection's local address has been removed from this machine. TCP would take minutes to notice.
    [[nodiscard]] bool is_orphaned() const;
    // Returns the server's address while the stream is open, or nullopt if it goes through a proxy.
    [[nodiscard]] std::optional<base::SocketAddr> peer() const {
        return is_open() && !proxy_ ? std::optional(addresses_[next_address_ - 1]) : std::nullopt;
    }
    // The proxy that the last open() used.
    [[nodiscard]] const std::optional<Proxy>& proxy() const { return proxy_; }

    // Requires an open stream.
    io::StreamStep read(std::span<std::uint8_t> out) { return stream_->read(out); }
    io::StreamStep write(std::string_view data, io::More more = io::More::no) { return stream_->write(data, more); }
    void await_writable();
    [[nodiscard]] std::optional<io::CertificateValidity> certificate() const { return stream_->certificate(); }

private:
    enum class State : std::uint8_t { closed, resolving, connecting, tunnelling, handshaking, open };
    static constexpr int kSmallSegment = 1024;  // Bytes; as RFC 4821 section 7.2 suggests.

    void on_addresses(base::Result<std::vector<base::SocketAddr>> addresses);
    void try_next_address();
    void note(HttpFailure failure, std::string why);
    std::string dial(const base::SocketAddr& address);
    void start_timer();
    void drop_socket();
    void on_event();
    [[nodiscard]] bool finish_connect();
    [[nodiscard]] bool make_tunnel();
    [[nodiscard]] bool begin_handshake();
    void shake_hands();
    void fail(HttpFailure failure, std::string why);

    io::Runtime& runtime_;
    const HttpServer server_;
    const Options options_;
    const Listener listener_;
    io::Resolver resolver_;
    State state_ = State::closed;
    base::TimePoint deadline_;
    std::optional<Proxy> proxy_;
    bool has_small_segments_ = false;
    std::string to_proxy_, from_proxy_;  // While tunnelling: the unsent request, and the response so far.
    std::vector<base::SocketAddr> addresses_;
    std::size_t next_address_ = 0;
    HttpError error_;         // From the attempt that got furthest; the latest on a tie.
    bool was_taken_ = false;  // Some address accepted the TCP connection.
    io::Task timer_;          // Timeout for the current address.
    io::Fd fd_;
    io::FdWatch watch_;
    std::unique_ptr<io::ByteStream> stream_;
};

}  // namespace grapevine::host

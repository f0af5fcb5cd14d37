#pragma once

/// A QUIC endpoint, identified by its key pair. It dials and accepts by public key, carries streams and datagrams on
/// your own ALPNs, and joins gossip swarms. It is wire-compatible with iroh 1.x and iroh-gossip.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <source_location>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "grapevine/loop.hpp"
#include "grapevine/result.hpp"

namespace grapevine {

class Endpoint;

/// A cheap, copyable handle to a connection. After the connection has ended, calls with it fail or do nothing.
struct Connection {
    Endpoint* endpoint = nullptr;
    std::uint64_t ref = 0;
    friend bool operator==(const Connection&, const Connection&) = default;
};

/// A handle to a stream of a connection, with the same rules.
struct Stream {
    Connection connection;
    std::int64_t ref = -1;
    friend bool operator==(const Stream&, const Stream&) = default;
};

/// The outcome of early data; see EndpointOptions::zero_rtt.
enum class EarlyData : std::uint8_t { none, accepted, rejected };

/// The progress of a connection's handshake.
struct ConnectionState {
    bool handshake_complete = false;
    EarlyData early_data = EarlyData::none;
};

/// How a connection ended.
struct Closing {
    std::string cause;       ///< "application_remote", "idle_timeout", "wrong_peer", ...
    std::uint64_t code = 0;  ///< The application's or QUIC's error code.
    std::string reason;      ///< The peer's text, untrusted, at most 256 bytes.
};

/// Callbacks for the connections of one ALPN. Override those you need. The object must outlive the endpoint.
class Protocol {
public:
    virtual ~Protocol() = default;
    virtual void on_connected(Connection, std::string_view peer_id, bool incoming);
    virtual void on_stream(Stream);                                              ///< The peer opened it.
    virtual void on_data(Stream, std::span<const std::uint8_t> data, bool fin);  ///< Consumed when this returns.
    virtual void on_writable(Stream);                   ///< After write() took less than given.
    virtual void on_reset(Stream, std::uint64_t code);  ///< The peer reset or stopped the stream.
    virtual void on_streams_available(Connection);      ///< After open_*() lacked credit.
    virtual void on_datagram(Connection, std::span<const std::uint8_t> data);
    virtual void on_closed(Connection, const Closing&);  ///< Exactly once per connection.
};

/// Callbacks for the events of a gossip swarm.
class SwarmListener {
public:
    virtual ~SwarmListener() = default;
    virtual void on_received(std::string_view swarm, std::span<const std::uint8_t> content, std::string_view from_id);
    virtual void on_neighbor_up(std::string_view swarm, std::string_view peer_id);
    virtual void on_neighbor_down(std::string_view swarm, std::string_view peer_id);
    virtual void on_room(std::string_view swarm);  ///< After broadcast() was refused as `exhausted`.
    /// The neighbour reads so slowly that the swarm no longer waits for it. It may miss messages.
    virtual void on_neighbor_behind(std::string_view swarm, std::string_view peer_id);
    /// A slow neighbour has caught up or is gone. `messages` counts the messages it missed from this endpoint.
    virtual void on_neighbor_missed(std::string_view swarm, std::string_view peer_id, std::uint64_t messages);
};

struct EndpointOptions {
    std::vector<std::string> bind{};   ///< "IP:PORT", "[IP6]:PORT"; port 0 chooses. Empty: 0.0.0.0:0, [::]:0.
    std::filesystem::path key_file{};  ///< Created with mode 0600 if absent. Empty: a new key, in memory only.
    std::vector<std::string> alpns{};  ///< Served besides gossip, by preference: up to 7, each 1 to 31 bytes.
    /// Relay URLs ("https://relay.example/"). The endpoint stays connected to the nearest, so that peers without a
    /// direct path can reach it. Its ticket includes one of the relays.
    std::vector<std::string> relays{};
    /// PEM file with the authorities that may certify relays, in place of the system's.
    std::filesystem::path relay_ca{};
    /// Enables session resumption with early data (0-RTT). Session tickets are single-use and kept in memory: 8 for
    /// each of 32 peers.
    /// Outgoing: with a session ticket for this peer and ALPN, open_*() and write() work right after connect(), and the
    /// data goes out with the first packet. Without one, open_*() fails until on_connected. If the peer rejects the
    /// early data, it is sent again on the same streams; see state().
    /// Incoming: on_connected and the early data arrive before the handshake is complete. The peer id is correct, but
    /// an eavesdropper can replay early data. So do only idempotent work until state().handshake_complete.
    bool zero_rtt = false;
};

class Endpoint {
public:
    /// Binds and starts. Errors name the key file or address at fault.
    static Result<std::unique_ptr<Endpoint>> create(Loop& loop, const EndpointOptions& options);
    virtual ~Endpoint();

    [[nodiscard]] std::string id() const;                      ///< 64 hex characters.
    [[nodiscard]] std::string ticket() const;                  ///< "endpoint..." as iroh writes it.
    [[nodiscard]] std::vector<std::string> addresses() const;  ///< "IP:PORT" at which it can be reached.

    /// Routes the incoming and outgoing connections of `alpn` (one of options.alpns) to `protocol`.
    Status serve(std::string_view alpn, Protocol& protocol);
    Result<Connection> connect(std::string_view ticket, std::string_view alpn, Protocol& protocol);
    [[nodiscard]] std::optional<ConnectionState> state(Connection connection) const;  ///< Nothing when it is gone.
    Result<Stream> open_bidirectional(Connection connection);
    Result<Stream> open_unidirectional(Connection connection);
    /// Writes as much as fits in the send buffer and returns the byte count. on_writable follows a short write.
    Result<std::size_t> write(Stream stream, std::span<const std::uint8_t> data, bool fin = false);
    /// Applies flow control to the peer until resume(). Up to one window of data may still arrive.
    void pause(Stream stream);
    void resume(Stream stream);
    void reset(Stream stream, std::uint64_t code);
    void stop(Stream stream, std::uint64_t code);
    Status send_datagram(Connection connection, std::span<const std::uint8_t> data);
    void close(Connection connection, std::uint64_t code, std::string_view reason);

    /// Joins a swarm (64 hex characters) through the given tickets, which are retried for ever.
    Status join(std::string_view swarm, const std::vector<std::string>& tickets, SwarmListener& listener);
    /// Sends 0 to 4,057 bytes to all peers on the swarm. Fails with `exhausted` while earlier broadcasts are backed up;
    /// retry after on_room(). Also fails if the swarm carried the same content within the last 90 s.
    Status broadcast(std::string_view swarm, std::span<const std::uint8_t> content);
    void leave(std::string_view swarm);

    /// Says goodbye to peers and swarms, then calls `done` (within 2 s). The endpoint must stay alive until then.
    void shutdown(std::function<void()> done);

    class Impl;

protected:
    explicit Endpoint(std::unique_ptr<Impl> impl);
    /// Each public function passes through here, which checks the thread (loop.hpp).
    [[nodiscard]] Impl& impl(const std::source_location& where = std::source_location::current()) const;

private:
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine

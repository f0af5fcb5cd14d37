#pragma once

// A sans-IO relay server, in versions 2 and 3 of iroh's relay protocol (docs/reference/relay.md). It forwards datagrams
// between clients that have proven their keys, and handles everything above TCP and TLS. The owner moves the bytes:
//
//   put(client, bytes read) -> write to the clients in fresh() that have much queued or lacks_room() -> settle()
//   for all of take_waiting(): gather(), write, sent() -> disconnect() all of take_ended()
//
// Rules
//  1. The relay sets the source of each datagram itself. Datagrams for a key without a connection are dropped and
//     counted.
//  2. A key's newest connection gets its datagrams. The previous one is notified, and takes over again when the newer
//     one ends. Beyond `same_key_max` connections with one key, the oldest is closed.
//  3. A client's queue is limited to `queue_bytes_max`, and to half of what the others leave of `queued_bytes_max`
//     (dynamic thresholds: Choudhury and Hahne, 1998). So a few stalled clients cannot take all memory. Datagrams
//     without room are dropped and counted; lacks_room() lets the owner try that client's socket first. The rest of a
//     partly written frame is always queued. If memory is then exhausted, clients that read nothing for 2 to 4 s are
//     closed.
//  4. An unauthenticated client gets `greeting_timeout`, kHttpHeadMax bytes of headers, and frames up to kGreetingMax.
//     Beyond `greeting_max` such clients, the oldest is closed.
//  5. A client that was silent for `silent_for` is pinged, and closed after `pong_timeout` more. While it has a queue,
//     its input counts as a sign of life only if it also reads.
//  6. A client that exceeds its own rate or the total rate is paused; see is_paused() and take_resumed(). Clients take
//     turns, one read each.
//  7. A partial message must be completed within `message_timeout`. Partial messages count against `queued_bytes_max`,
//     and may take half of it. Beyond that, the client with the oldest one is closed.
//  8. When a client disconnects, up to kRecipientsMax recipients of its datagrams are notified.
//  9. At `clients_max`, the newest connection of the host with the most is closed, if that host has at least two more
//     than the newcomer's (HostShares). Otherwise the newcomer is refused.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "net/relay/byte_limit.hpp"
#include "net/relay/client_ref.hpp"
#include "net/relay/host_shares.hpp"
#include "net/relay/send_queue.hpp"
#include "net/relay/upgrade.hpp"
#include "net/relay/websocket.hpp"
#include "net/wire/relay.hpp"

namespace grapevine::relay {

// Who may use the relay. If all three fields are empty, everyone may; otherwise a client must match one of them.
struct RelayAccess {
    std::vector<std::string> tokens;    // Presented by the client.
    std::vector<base::EndpointId> ids;  // Sorted.
    // Optional check for members of a closed mesh. Its error is sent to the client.
    std::function<base::Status(const base::EndpointId& id, std::string_view token)> judge;
    [[nodiscard]] bool everyone() const { return tokens.empty() && ids.empty() && !judge; }
};

struct RelayServerConfig {
    std::vector<wire::RelayUrl> urls;  // The relay's public URLs. Without any, it supports only version 2.
    RelayAccess access;
    std::size_t clients_max = 16384;        // All connections together.
    std::optional<base::EndpointId> owner;  // The node that serves the relay, if one does.
    std::size_t greeting_max = 512;
    std::size_t same_key_max = 4;
    std::size_t queue_bytes_max = 512U * 1024U;
    std::size_t queued_bytes_max = 64U * 1024U * 1024U;  // With 0, only large frames are forwarded.
    ByteRate client_rate;                                // What one client may send.
    ByteRate total_rate;
    base::Duration greeting_timeout = std::chrono::seconds(10);
    // Silence before a client is pinged. iroh's clients ping every 15 s.
    base::Duration silent_for = std::chrono::seconds(18);
    base::Duration pong_timeout = std::chrono::seconds(5);
    // Time to complete a partial message; enough for 64 KiB at 26 kbit/s.
    base::Duration message_timeout = std::chrono::seconds(20);
};

struct RelayServerCounters {
    std::uint64_t connections = 0, accepted = 0, denied = 0;
    std::uint64_t wrong_signatures = 0;   // Version 3; included in `denied`. The client may use an unknown URL.
    std::uint64_t lost_upgrades = 0;      // Among `greetings_failed`: see has_lost_upgrade().
    std::uint64_t greetings_failed = 0;   // Timed out, malformed, or not a relay client.
    std::uint64_t greetings_dropped = 0;  // Evicted because of greeting_max.
    std::uint64_t refused_full = 0;       // Beyond clients_max.
    std::uint64_t crowded_out = 0;        // Evicted because of clients_max.
    std::uint64_t broken = 0;             // Clients that broke the protocol.
    std::uint64_t silent = 0;
    std::uint64_t stuck = 0;  // Closed for reading nothing while memory was exhausted.
    std::uint64_t unfinished = 0;
    std::uint64_t displaced = 0;
    std::uint64_t pauses = 0;
    std::uint64_t frames_in = 0, bytes_in = 0, frames_forwarded = 0, bytes_forwarded = 0;
    std::uint64_t bytes_for_others = 0;  // Forwarded, and neither from the owner nor to it.
    std::uint64_t dropped_unknown = 0;
    std::uint64_t dropped_full = 0;
    std::uint64_t notices_dropped = 0;  // Beyond kRecipientsMax, or for a client that does not read.
};

// The state of the server's TLS certificate, for /healthz and /metrics.
struct ServedCertificateState {
    base::WallTime ends;
    bool is_near_end = false;
    bool is_invalid = false;  // Clients refuse it.
};

class RelayServer {
public:
    static constexpr std::size_t kGreetingMax = 256;
    static constexpr std::size_t kRecipientsMax = 256;

    RelayServer(RelayServerConfig config, base::Rng rng);
    ~RelayServer();
    RelayServer(const RelayServer&) = delete;
    RelayServer& operator=(const RelayServer&) = delete;

    // Replaces RelayServerConfig::urls for new clients. If none were configured, these URLs are only guesses, because a
    // reverse proxy hides which URL a client uses. Version 2 is then used with any client that offers it.
    void set_urls(const std::vector<wire::RelayUrl>& urls);

    // Registers an open connection, or returns nullopt if there are too many. The total may exceed `clients_max` until
    // evicted clients are disconnected.
    std::optional<RelayClientRef> connect(base::TimePoint now, const base::SocketAddr& from = {});
    // Call when the client's socket is closed or about to be. Later lookups of the ref find nothing.
    void disconnect(RelayClientRef client, base::TimePoint now);

    // Feeds bytes from a client. `input` is modified in place, and must stay valid until settle().
    void put(RelayClientRef client, std::span<std::uint8_t> input, base::TimePoint now);
    // The clients for which the last put() queued frames. Those frames still point into its input.
    [[nodiscard]] const std::vector<RelayClientRef>& fresh() const { return fresh_; }
    // Whether settle() would drop some of the client's queued frames.
    [[nodiscard]] bool lacks_room(RelayClientRef client) const;
    void settle();

    // Returns and clears the list of clients with data to send. The caller must remember which sockets were full.
    [[nodiscard]] std::vector<RelayClientRef> take_waiting() { return std::exchange(waiting_, {}); }
    [[nodiscard]] std::size_t waiting_bytes(RelayClientRef client) const;
    std::size_t gather(RelayClientRef client, std::span<base::ByteView> out) const;
    void sent(RelayClientRef client, std::size_t bytes);
    // Clients whose connection is to be closed now.
    [[nodiscard]] std::vector<RelayClientRef> take_ended() { return std::exchange(ended_, {}); }

    // Whether to stop reading from the client. Also true while a closing client drains its queue.
    [[nodiscard]] bool is_paused(RelayClientRef client) const;
    [[nodiscard]] std::vector<RelayClientRef> take_resumed() { return std::exchange(resumed_, {}); }

    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Tells all clients to reconnect after staggered delays, and ends their connections.
    void restart(base::TimePoint now);
    void set_certificate(const ServedCertificateState& state) { certificate_ = state; }
    // Sets the access policy, and disconnects the clients that it excludes.
    void set_access(RelayAccess access);

    [[nodiscard]] std::size_t connections() const { return connections_; }
    [[nodiscard]] std::size_t clients() const { return by_id_.size(); }
    [[nodiscard]] std::size_t queued_bytes() const { return queued_bytes_; }
    [[nodiscard]] std::size_t unfinished_bytes() const { return unfinished_bytes_; }
    [[nodiscard]] const RelayServerCounters& counters() const { return counters_; }
    // In the text format of OpenMetrics.
    [[nodiscard]] std::string metrics() const;

private:
    struct Client;
    struct Greeting;
    enum class Phase : std::uint8_t;
    struct KnownUrl {
        std::string canonical;
        std::string host;  // The `Host` header that a client sends for this URL.
    };

    // An intrusive list of clients in deadline order. A client is in at most one such list.
    struct Line {
        Client* first = nullptr;
        Client* last = nullptr;
    };

    [[nodiscard]] Client* find(RelayClientRef ref) const;
    Client* active(const base::EndpointId& id);
    [[nodiscard]] std::string health_answer() const;
    [[nodiscard]] OffersV3 offers_v3(const wire::HttpHead& request) const;
    static void leave(Client& client);
    static void enter(Line& line, Client& client, base::TimePoint now);
    static bool takes_what_waits(Client& client);

    void greet(Client& client, std::span<std::uint8_t> input);
    void take_request(Client& client, const wire::HttpHead& head);
    void answer(Client& client, std::string_view text);
    void take_proof(Client& client, base::ByteView frame);
    [[nodiscard]] base::Status may_use(const Client& client) const;
    void admit(Client& client);
    void deny(Client& client, std::string_view reason);

    void take_messages(Client& client);
    bool take_message(Client& client, WebSocketMessage message);
    bool take_frame(Client& client, WebSocketMessage message);
    void forward(Client& from, const WebSocketMessage& message, const wire::RelayDatagrams& datagrams);
    void note_recipient(Client& from, const Client& to);
    void tell_gone(Client& client);
    void leave_key(Client& client);
    bool make_room(const base::SocketAddr& from);

    void write(Client& client, const wire::RelayFrame& frame);
    void write_raw(Client& client, base::ByteView bytes);
    SendQueue& queue_of(Client& client);
    void mark_waiting(Client& client);
    [[nodiscard]] std::size_t limit_of(const Client& client) const;
    void keep(Client& client, std::size_t bytes_max);
    void count_queued(Client& client);
    void drop_queue(Client& client);
    void count_unfinished(Client& client);
    void forget_unfinished(Client& client);
    void on_unfinished(Client& client);
    void end_oldest_unfinished();
    void sweep();
    // Ends the connection once its queue has been sent.
    void end(Client& client);
    void end_now(Client& client);
    void fail(Client& client, const std::string& why);
    void limit(Client& client, std::size_t bytes);

    RelayServerConfig config_;
    std::vector<KnownUrl> urls_;
    std::optional<ServedCertificateState> certificate_;
    base::Rng rng_;
    base::TimePoint now_;
    struct Hash {
        std::uint64_t seed = 0;  // Secret, so that nobody can choose keys that collide.
        std::size_t operator()(const base::EndpointId& id) const;
    };
    std::vector<std::unique_ptr<Client>> slots_;  // Null for a free slot.
    std::vector<std::uint32_t> free_;
    std::uint64_t serial_ = 0;  // Of the newest connection.
    std::size_t connections_ = 0;
    RelayClientRef reading_;                                     // The client whose input the fresh frames point into.
    std::unordered_map<base::EndpointId, Client*, Hash> by_id_;  // The newest connection of each key.
    HostShares hosts_;
    Line greeting_, silent_, pinged_;
    std::size_t greetings_ = 0;
    ByteLimit total_;
    std::set<std::pair<base::TimePoint, RelayClientRef>> paused_;
    std::size_t queued_bytes_ = 0;
    std::optional<base::TimePoint> sweep_at_;                          // Set while queued_bytes_ exceeds its limit.
    std::set<std::pair<base::TimePoint, RelayClientRef>> unfinished_;  // Partial messages, by start time.
    std::size_t unfinished_bytes_ = 0;
    std::vector<std::unique_ptr<SendQueue>> spare_queues_;
    std::vector<RelayClientRef> fresh_, waiting_, ended_, resumed_;
    RelayServerCounters counters_;
};

}  // namespace grapevine::relay

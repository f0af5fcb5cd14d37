#pragma once

// Serves the control socket's clients that publish or subscribe (docs/reference/control-socket.md). Each has its own
// socket. A client sends *frames*: a four-byte big-endian length, then that many bytes. It receives lines of JSON; the
// line for an event is followed by the payload and a newline.
//
// Nothing is dropped. A publisher's socket is not read while its log is busy, and a subscriber's events are not taken
// while its socket is full. On a node that was expelled, a subscription ends when it has all that is left to read.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "base/wire/stream_buffer.hpp"
#include "host/events/event_driver.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/task.hpp"
#include "services/topics/operations.hpp"

namespace grapevine::host {

// Returns the first frame in `buffer`, or nullopt if it is incomplete. Fails if it exceeds the size limit for events.
base::Result<std::optional<base::ByteView>> peek_client_frame(base::ByteView buffer);
inline constexpr std::size_t kClientFrameHeadBytes = 4;

class EventClients {
public:
    static constexpr std::size_t kClientsMax = 256;
    static constexpr std::size_t kBufferBytes = 128U << 10U;
    static constexpr base::Duration kCursorEvery = std::chrono::milliseconds(200);
    // A node whose rights are changed is expelled until it has fetched its new ticket. Our own choice.
    static constexpr base::Duration kExpelledFor = std::chrono::seconds(10);

    // `host` outlives this.
    explicit EventClients(Host& host) : host_(host) {}
    ~EventClients();
    EventClients(const EventClients&) = delete;
    EventClients& operator=(const EventClients&) = delete;

    [[nodiscard]] bool is_full() const { return clients_.size() >= kClientsMax; }
    void add(io::Fd socket, std::variant<services::PubRequest, services::SubRequest> request);

private:
    using Id = std::uint64_t;
    struct Client {
        io::Fd socket;
        std::variant<services::PubRequest, services::SubRequest> request;
        io::ConnectionRoom room{2};
        io::FdWatch watch{};
        io::Task task, cursor_timer, expelled_timer;
        wire::StreamBuffer in{};
        std::string out{};
        std::size_t written = 0;  // Bytes of `out` already written.
        bool is_blocked = false;  // Waiting for the socket to become writable.
        bool has_ended = false;   // Its input has ended, or is no longer read.
        bool is_over = false;     // It is closed when `out` is written.

        // Event counts of a publishing client.
        std::uint64_t accepted = 0, answered = 0, stored = 0, told = 0, duplicates = 0;
        bool awaits_room = false;
        std::optional<base::Error> error{};

        std::optional<topics::SubscriptionId> subscription{};
        std::uint64_t delivered = 0;
        std::set<std::uint64_t> unsettled{};  // Receipts, in a group.
        bool wants_more = true, has_caught_up = false;
        std::string cursor{};  // As last sent.
    };

    // Returns a callback that calls `use` and then serves the client, if it is still connected.
    template <typename Use>
    auto with(Id id, Use use);
    void on_readable(Id id, Client& client);
    void schedule(Id id, Client& client);
    void serve(Id id, Client& client);
    void publish(Id id, Client& client, const services::PubRequest& request);
    void subscribe(Id id, Client& client, const services::SubRequest& request);
    void settle(Client& client);
    void deliver(Id id, Client& client, const services::SubRequest& request);
    [[nodiscard]] std::optional<base::Error> expulsion(Id id, Client& client);
    void send_cursor(Client& client);
    static void say(Client& client, std::string_view line);
    void write(Id id, Client& client);
    void drop(Id id);

    Host& host_;
    Id last_ = 0;
    std::map<Id, Client> clients_;
    // Owned here and, weakly, by the event driver's callbacks, which may outlive this.
    std::shared_ptr<EventClients*> self_ = std::make_shared<EventClients*>(this);
};

}  // namespace grapevine::host

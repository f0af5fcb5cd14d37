#pragma once

// The server of a control socket. It passes lines between local clients and a handler, which interprets them.
//
//  1. Only processes of the server's own user or root are served (SO_PEERCRED), and the connections of adopt().
//  2. It serves at most kClientsMax clients; further ones get an error. At most kLongMax of them may watch or wait, so
//     that a short request always finds a slot.
//  3. A malformed line is answered with an error. A client is closed if a line, or all its waiting requests, exceed
//     kControlLineMax.
//  4. The next request is read only when the client has taken the last answer, so a client that does not read costs
//     nothing.
//  5. A client that neither sends nor reads for kIdle is closed. A watcher need only read. The same holds for a client
//     with a *lease*: something that the handler does for as long as the client is connected.
//  6. A watcher whose backlog exceeds kWatchBacklogMax is closed and counted. The server never waits for it.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "host/control/control.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/control_socket.hpp"
#include "services/common/operation.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

struct ClientId {
    std::uint64_t value = 0;
    friend auto operator<=>(const ClientId&, const ClientId&) = default;
};

class LineHandler {
public:
    virtual ~LineHandler() = default;
    // Handles a request, given without its newline. The handler calls ControlServer::answer() exactly once, now or
    // later, or returns an error for the server to send.
    virtual base::Status on_line(ClientId client, std::string_view line) = 0;
    // Called when a client with a pending answer, a lease or its own feed disconnects. Not called during server
    // shutdown.
    virtual void on_gone(ClientId) {}
    // Whether the answer depends on something outside this process.
    [[nodiscard]] virtual bool may_take_long(std::string_view) const { return false; }
};

// A watcher receives either every published line, or only the lines sent to it with tell().
enum class Feed : std::uint8_t { published, own };

struct ControlCounters {
    std::uint64_t accepted = 0, requests = 0, refused_requests = 0;
    std::uint64_t refused_full = 0, refused_user = 0;
    std::uint64_t dropped_overlong = 0, dropped_idle = 0, dropped_slow = 0;
};

class ControlServer {
public:
    static constexpr std::size_t kClientsMax = 320;
    static constexpr std::size_t kLongMax = 256;
    static constexpr std::size_t kWatchBacklogMax = 256U * 1024U;
    static constexpr base::Duration kIdle = base::Duration(std::chrono::seconds(30));

    // Errors name the socket. All references outlive the server. Only tests change `idle`.
    static base::Result<std::unique_ptr<ControlServer>> listen(io::Runtime& runtime,
                                                               const std::filesystem::path& data_dir,
                                                               LineHandler& handler, telemetry::Ledger& ledger,
                                                               base::Duration idle = kIdle,
                                                               io::ControlPeer peer = io::ControlPeer::node);
    // A server that does not listen until stay_reachable() is called.
    ControlServer(io::Runtime& runtime, const std::filesystem::path& data_dir, LineHandler& handler,
                  telemetry::Ledger& ledger, base::Duration idle = kIdle, io::ControlPeer peer = io::ControlPeer::node);
    ~ControlServer();
    ControlServer(const ControlServer&) = delete;
    ControlServer& operator=(const ControlServer&) = delete;

    // Listens again if the socket's file was removed or replaced. The caller must still hold the directory's lock.
    // Clients stay connected.
    base::Status stay_reachable();
    // Also serves the members of the socket file's group.
    void open_to_group();
    // Serves a connection that another node has made.
    void adopt(io::Fd socket, const base::EndpointId& node) { admit(std::move(socket), node); }
    // The node that adopt() was given for this client; nothing for a local one.
    [[nodiscard]] std::optional<base::EndpointId> node_of(ClientId client) const;
    [[nodiscard]] std::string user_of(ClientId client) const;
    // Disconnects the client, once it has read this error.
    void dismiss(ClientId client, const base::Error& error);

    // Sends one line, given without its newline. An answer above kControlAnswerMax becomes an error. Does nothing if
    // the client has disconnected.
    void answer(ClientId client, std::string_view line);
    // Transfers the client's socket to the caller. Call while serving a request, instead of answering it.
    io::Fd detach(ClientId client);
    // What the client has sent after the request that is being served.
    [[nodiscard]] const std::string& unread(ClientId client) const { return clients_.at(client).in; }
    // Sends a line ahead of the answer. It is dropped if the client is too far behind (kWatchBacklogMax).
    void say(ClientId client, std::string_view line);
    // Start and end the client's lease. Call before answering the corresponding request.
    void begin_lease(ClientId client);
    void end_lease(ClientId client);
    // Sends `line` as the answer, then subscribes the client to `feed`.
    void start_watching(ClientId client, std::string_view line, Feed feed = Feed::published);
    void publish(std::string_view line);
    // Sends a line to one watcher, unless that watcher is too far behind.
    void tell(ClientId client, std::string_view line);

    [[nodiscard]] std::size_t clients() const { return clients_.size(); }
    [[nodiscard]] std::size_t watchers() const;
    [[nodiscard]] const ControlCounters& counters() const { return counters_; }

private:
    struct Client {
        io::Fd socket;
        io::FdWatch watch;
        std::optional<base::EndpointId> node;
        std::string user;  // Of a local client.
        std::string in;
        std::string out;
        bool asked = false;  // A request waits for its answer.
        std::optional<Feed> watching;
        bool leases = false;
        bool ending = false;   // Closed as soon as `out` is written.
        bool blocked = false;  // Waits for the socket to become writable.
        io::Task idle_timer;
        io::Task resume;
        telemetry::LedgerEntry ledger_entry;
    };

    void on_acceptable();
    void admit(io::Fd socket, const std::optional<base::EndpointId>& node, std::string user = {});
    void on_readable(ClientId id);
    void take_requests(ClientId id);
    void serve(ClientId id, std::string_view line);
    [[nodiscard]] bool has_room_for(std::string_view line) const;
    void refuse(ClientId id, const base::Error& error);
    void append(ClientId id, Client& client, std::string_view line);
    void write(ClientId id);
    void restart_idle(ClientId id, Client& client);
    base::Status listen_again();
    void drop(ClientId id);
    void forget(ClientId id);
    Client* find(ClientId id);

    io::Runtime& runtime_;
    LineHandler& handler_;
    telemetry::Ledger& ledger_;
    base::Duration idle_;
    std::filesystem::path path_;
    io::FileMode mode_ = 0600;
    std::unique_ptr<io::ControlListener> listener_;
    io::FdWatch watch_;
    io::Task retry_;
    std::uint64_t last_id_ = 0;
    std::map<ClientId, Client> clients_;
    ControlCounters counters_;
};

// Returns the `control` member of the answer to `status`.
boost::json::object control_object(const ControlServer& server);

}  // namespace grapevine::host

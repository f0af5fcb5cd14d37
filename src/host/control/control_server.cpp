#include "host/control/control_server.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "host/control/control.hpp"
#include "platform/files/files.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {

base::Result<std::unique_ptr<ControlServer>> ControlServer::listen(io::Runtime& runtime,
                                                                   const std::filesystem::path& data_dir,
                                                                   LineHandler& handler, telemetry::Ledger& ledger,
                                                                   base::Duration idle, io::ControlPeer peer) {
    auto server = std::make_unique<ControlServer>(runtime, data_dir, handler, ledger, idle, peer);
    if (const auto status = server->stay_reachable(); !status) return tl::unexpected(status.error());
    return server;
}

ControlServer::ControlServer(io::Runtime& runtime, const std::filesystem::path& data_dir, LineHandler& handler,
                             telemetry::Ledger& ledger, base::Duration idle, io::ControlPeer peer)
    : runtime_(runtime), handler_(handler), ledger_(ledger), idle_(idle), path_(data_dir / io::socket_name(peer)) {}

base::Status ControlServer::stay_reachable() {
    if (watch_ && listener_->is_reachable()) return {};
    // The old listener goes first. A new file could get the number of the removed one, and be taken for it.
    if (listener_) on_acceptable();
    watch_.reset();
    listener_.reset();
    return listen_again();
}

base::Status ControlServer::listen_again() {
    auto listener = io::ControlListener::open(path_, static_cast<int>(kClientsMax), mode_);
    if (!listener) return tl::unexpected(listener.error());
    if (listener_) on_acceptable();  // Accept the clients that have connected so far.
    watch_.reset();
    listener_ = std::move(*listener);
    auto watch = runtime_.watch(listener_->fd(), [this] { on_acceptable(); });
    if (!watch) return tl::unexpected(watch.error());
    watch_ = std::move(*watch);
    return {};
}

// The kernel then decides who may connect, by the file's mode.
void ControlServer::open_to_group() {
    if (std::exchange(mode_, 0660) == 0660 || !listener_) return;
    if (!listen_again()) watch_.reset();  // stay_reachable() tries again, and reports it.
}

std::optional<base::EndpointId> ControlServer::node_of(ClientId id) const {
    const auto client = clients_.find(id);
    return client != clients_.end() ? client->second.node : std::nullopt;
}

std::string ControlServer::user_of(ClientId id) const {
    const auto client = clients_.find(id);
    return client != clients_.end() ? client->second.user : std::string();
}

void ControlServer::dismiss(ClientId id, const base::Error& error) {
    if (Client* client = find(id); client != nullptr && !std::exchange(client->ending, true)) refuse(id, error);
}

ControlServer::~ControlServer() {
    while (!clients_.empty())
        forget(clients_.begin()->first);
}

std::size_t ControlServer::watchers() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(clients_, [](const auto& entry) { return entry.second.watching.has_value(); }));
}

ControlServer::Client* ControlServer::find(ClientId id) {
    const auto it = clients_.find(id);
    return it == clients_.end() ? nullptr : &it->second;
}

void ControlServer::on_acceptable() {
    for (std::size_t i = 0; i < kClientsMax; ++i) {
        auto client = listener_->accept();
        if (client && client->socket.valid()) {
            if (client->is_allowed)
                admit(std::move(client->socket), std::nullopt, std::move(client->user));
            else
                ++counters_.refused_user;
            continue;
        }
        if (!client) {
            // The connection stays in the backlog, so retrying at once would spin.
            watch_.pause_reading();
            retry_.after(runtime_, std::chrono::seconds(1), {}, [this] { watch_.resume_reading(); });
        }
        return;
    }
}

void ControlServer::admit(io::Fd socket, const std::optional<base::EndpointId>& node, std::string user) {
    if (clients_.size() >= kClientsMax) {
        ++counters_.refused_full;
        const std::string line =
            services::encode_control_error({base::ErrorCode::busy, "control socket: too many clients"}) + '\n';
        io::send_some(socket.get(), base::as_bytes(line));
        return;
    }
    const ClientId id{++last_id_};
    auto watch = runtime_.watch(socket.get(), [this, id] { on_readable(id); });
    if (!watch) return;
    ++counters_.accepted;
    Client& client = clients_[id];
    client.socket = std::move(socket);
    client.watch = std::move(*watch);
    client.node = node;
    client.user = std::move(user);
    ledger_.set_now(runtime_.now());
    client.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::control_client);
    restart_idle(id, client);
}

void ControlServer::restart_idle(ClientId id, Client& client) {
    client.idle_timer.cancel();
    if ((client.watching || client.leases) && client.out.empty()) return;
    client.idle_timer.after(runtime_, idle_, std::chrono::milliseconds(500), [this, id] {
        Client* waiting = find(id);
        // The client is waiting for our answer.
        if (waiting != nullptr && waiting->asked) return restart_idle(id, *waiting);
        ++counters_.dropped_idle;
        drop(id);
    });
}

void ControlServer::drop(ClientId id) {
    const Client* client = find(id);
    const bool waits = client != nullptr && (client->asked || client->leases || client->watching == Feed::own);
    forget(id);
    if (waits) handler_.on_gone(id);
}

void ControlServer::forget(ClientId id) {
    clients_.erase(id);
}

// While an answer is pending, reading continues only to detect a disconnect. The buffer is still bounded.
void ControlServer::on_readable(ClientId id) {
    Client* client = find(id);
    if (client == nullptr) return;
    std::array<char, 4096> chunk;
    const io::Transfer got = io::read_some(client->socket.get(), chunk);
    if (got.would_block) return;
    if (got.is_end()) {
        drop(id);
        return;
    }
    if (client->ending) return;
    client->in.append(chunk.data(), got.bytes);
    restart_idle(id, *client);
    take_requests(id);
}

void ControlServer::take_requests(ClientId id) {
    Client* client = find(id);
    while (client != nullptr && !client->asked && client->out.empty() && !client->ending) {
        const std::size_t end = client->in.find('\n');
        if (end == std::string::npos) break;
        const std::string line = client->in.substr(0, end);
        client->in.erase(0, end + 1);
        serve(id, line);
        client = find(id);
    }
    if (client != nullptr && client->in.size() >= kControlLineMax) {
        ++counters_.dropped_overlong;
        dismiss(id, {base::ErrorCode::invalid, "request: longer than " + std::to_string(kControlLineMax) + " bytes"});
    }
}

void ControlServer::serve(ClientId id, std::string_view line) {
    if (line.size() >= kControlLineMax) return dismiss(id, {base::ErrorCode::invalid, "request: too long"});
    if (!has_room_for(line)) {
        ++counters_.refused_full;
        return refuse(
            id, {base::ErrorCode::busy, "control socket: " + std::to_string(kLongMax) +
                                            " other clients are watching or waiting for an answer: try again later"});
    }
    ++counters_.requests;
    find(id)->asked = true;
    if (const auto taken = handler_.on_line(id, line); !taken) {
        ++counters_.refused_requests;
        refuse(id, taken.error());
    }
}

bool ControlServer::has_room_for(std::string_view line) const {
    if (clients_.size() <= kLongMax) return true;
    const auto held = std::count_if(clients_.begin(), clients_.end(), [](const auto& entry) {
        const Client& client = entry.second;
        return client.asked || client.leases || client.watching;
    });
    return static_cast<std::size_t>(held) < kLongMax || !handler_.may_take_long(line);
}

void ControlServer::refuse(ClientId id, const base::Error& error) {
    answer(id, services::encode_control_error(error));
}

void ControlServer::answer(ClientId id, std::string_view line) {
    Client* client = find(id);
    if (client == nullptr) return;
    // Queued requests are served at the end of the turn, to avoid recursion.
    if (client->asked && !client->in.empty()) client->resume.defer(runtime_, [this, id] { take_requests(id); });
    client->asked = false;
    if (line.size() > kControlAnswerMax) return refuse(id, {base::ErrorCode::exhausted, "the answer is too long"});
    append(id, *client, line);
}

io::Fd ControlServer::detach(ClientId id) {
    io::Fd socket = std::move(clients_.at(id).socket);
    forget(id);
    return socket;
}

void ControlServer::say(ClientId id, std::string_view line) {
    Client* client = find(id);
    if (client != nullptr && client->out.size() + line.size() <= kWatchBacklogMax) append(id, *client, line);
}

void ControlServer::begin_lease(ClientId id) {
    if (Client* client = find(id); client != nullptr) client->leases = true;
}

void ControlServer::end_lease(ClientId id) {
    if (Client* client = find(id); client != nullptr && std::exchange(client->leases, false)) restart_idle(id, *client);
}

void ControlServer::start_watching(ClientId id, std::string_view line, Feed feed) {
    if (Client* client = find(id); client != nullptr) {
        client->watching = feed;
        answer(id, line);
    }
}

void ControlServer::publish(std::string_view line) {
    std::vector<ClientId> watchers;
    for (const auto& [id, client] : clients_)
        if (client.watching == Feed::published) watchers.push_back(id);
    for (const ClientId id : watchers)
        tell(id, line);
}

void ControlServer::tell(ClientId id, std::string_view line) {
    Client* client = find(id);
    if (client == nullptr || !client->watching || client->ending) return;
    if (client->out.size() + line.size() > kWatchBacklogMax) {
        ++counters_.dropped_slow;
        return drop(id);
    }
    append(id, *client, line);
}

void ControlServer::append(ClientId id, Client& client, std::string_view line) {
    client.out.append(line);
    client.out.push_back('\n');
    if (!client.blocked) write(id);
}

void ControlServer::write(ClientId id) {
    Client* client = find(id);
    if (client == nullptr) return;
    const io::Transfer sent = io::send_some(client->socket.get(), base::as_bytes(client->out));
    if (sent.error != 0) {
        drop(id);
        return;
    }
    if (sent.bytes > 0) {
        client->out.erase(0, sent.bytes);
        restart_idle(id, *client);
    }
    client->blocked = !client->out.empty();
    if (client->blocked) {
        client->watch.when_writable([this, id] {
            if (Client* waiting = find(id); waiting != nullptr) {
                waiting->blocked = false;
                write(id);
                take_requests(id);
            }
        });
    } else if (client->ending) {
        drop(id);
    }
}

boost::json::object control_object(const ControlServer& server) {
    const ControlCounters& counters = server.counters();
    return {{"clients", server.clients()},
            {"watchers", server.watchers()},
            {"accepted", counters.accepted},
            {"requests", counters.requests},
            {"refused_requests", counters.refused_requests},
            {"refused_full", counters.refused_full},
            {"refused_user", counters.refused_user},
            {"dropped_overlong", counters.dropped_overlong},
            {"dropped_idle", counters.dropped_idle},
            {"dropped_slow", counters.dropped_slow}};
}

}  // namespace grapevine::host

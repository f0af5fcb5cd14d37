// The clients of a proxy port, until they have named a service.

#include "services/forward/forwarder.hpp"

namespace grapevine::services::forward {

void Forwarder::greet_proxy_client(const StreamAddr& listener, SocketPtr socket, const std::string& from) {
    std::vector<std::string> meshes{parts_.view.caller_of(parts_.self).mesh};
    for (const fabric::Pin& pin : parts_.credentials.pins())
        meshes.push_back(pin.mesh);
    const std::uint64_t number = ++numbers_;
    if (const auto watched = socket->watch([this, number] { read_proxy_client(number); }); !watched)
        return open(listener, std::string(kAnyService), tl::unexpected(watched.error()), from);
    auto timeout = parts_.port.after(delivery::kDeadlineDefault, [this, number] { (void)take_proxy_client(number); });
    proxy_clients_.emplace(
        number, ProxyClient{listener, from, std::move(socket), ProxyHandshake(std::move(meshes)), std::move(timeout)});
    begin_opening(listener);
}

Forwarder::ProxyClient Forwarder::take_proxy_client(std::uint64_t number) {
    ProxyClient client = std::move(proxy_clients_.extract(number).mapped());
    client.socket->unwatch();
    end_opening(client.listener);
    return client;
}

// The replies of a handshake are small, so they always fit into the empty send buffer.
void Forwarder::read_proxy_client(std::uint64_t number) {
    ProxyClient& waiting = proxy_clients_.at(number);
    const auto got = waiting.socket->read(kProxyHeadMax);
    if (got && !*got) return;
    if (!got || (*got)->empty() || rules_.forwards.at(waiting.listener) != kAnyService)
        return void(take_proxy_client(number));
    ProxyHandshake::Step step = waiting.handshake.on_bytes(base::as_text(**got));
    const std::string& reply = std::visit([](const auto& one) -> const std::string& { return one.reply; }, step);
    if (!reply.empty()) (void)waiting.socket->write(base::as_bytes(reply));
    if (std::holds_alternative<ProxyHandshake::Continue>(step)) return;
    ProxyClient client = take_proxy_client(number);
    Connection connection{{number, StreamSide::ours, "proxy", client.from, parts_.view.now()}, client.listener};
    if (auto* connect = std::get_if<ProxyHandshake::Connect>(&step)) {
        connection.row.name = connect->service;
        connection.client = std::move(client.socket);
        connection.proxy = connect->dialect;
        connection.unsent = base::to_bytes(connect->early);
        return open(std::move(connection));
    }
    client.socket->close_in_order();
    if (const std::string& refusal = std::get<ProxyHandshake::Finish>(step).refusal; !refusal.empty())
        record(connection, ForwardEnd::not_allowed, refusal);
}

void Forwarder::tell_proxy_client(const Connection& connection, const ForwardedRow& row) {
    const ProxyFailure failure = row.end == ForwardEnd::not_allowed       ? ProxyFailure::not_allowed
                                 : row.end == ForwardEnd::backend_refused ? ProxyFailure::refused
                                                                          : ProxyFailure::unreachable;
    (void)connection.client->write(
        base::as_bytes(proxy_failure(*connection.proxy, failure, row.name + ": " + row.reason)));
    connection.client->close_in_order();
}

}  // namespace grapevine::services::forward

#include "host/net/port_mapping.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "base/blake3.hpp"
#include "platform/files/places.hpp"
#include "platform/net/gateway.hpp"
#include "platform/net/multicast_socket.hpp"

namespace grapevine::host {

namespace {

constexpr base::Duration kSlackMax = std::chrono::seconds(30);

base::SocketAddr search_group() {
    return base::SocketAddr::v4(239, 255, 255, 250, 1900);
}

base::SocketAddr with_port(const wire::Ipv4& ip, std::uint16_t port) {
    return base::SocketAddr::v4(ip[0], ip[1], ip[2], ip[3], port);
}

bool has_ip(const base::SocketAddr& addr, const wire::Ipv4& ip) {
    return addr.family == base::IpFamily::v4 && std::equal(ip.begin(), ip.end(), addr.ip.begin());
}

// The nonce must survive a restart and be unguessable for other hosts, so it is derived from the machine's secret id.
// It is random if the machine has no id.
wire::MappingNonce mapping_nonce(std::uint16_t local_port) {
    const std::string machine = io::machine_secret();
    wire::MappingNonce nonce;
    if (!machine.empty()) {
        const std::string secret = machine + " " + std::to_string(local_port);
        base::blake3_derive_key_xof("grapevine 2026-12 nonce of a port mapping", base::as_bytes(secret), nonce);
    } else {
        io::fill_random(nonce.data(), nonce.size());
    }
    return nonce;
}

}  // namespace

bool can_be_mapped(const base::SocketAddr& bound) {
    if (bound.family != base::IpFamily::v4 || bound.is_loopback()) return false;
    if (bound.is_unspecified()) return true;
    const auto gateway = io::default_gateway();
    return gateway && has_ip(bound, gateway->self);
}

PortMapping::PortMapping(io::Runtime& runtime, std::uint16_t local_port, std::function<void()> changed,
                         const paths::PortMapperConfig& config)
    : runtime_(runtime),
      changed_(std::move(changed)),
      rng_(io::seeded_rng()),
      mapper_(local_port, mapping_nonce(local_port), config, rng_) {
    network_changed();
}

PortMapping::~PortMapping() {
    if (mapper_.wants_announcements()) end();
}

void PortMapping::network_changed() {
    if (has_ended_) return;
    step([this](auto& out) { mapper_.on_network_change(runtime_.now(), out); });
}

void PortMapping::end() {
    if (std::exchange(has_ended_, true)) return;
    step([this](auto& out) { mapper_.end(out); });
    mapped_.reset();
    if (!is_ending()) return;
    giving_up_.after(runtime_, kEndMax, {}, [this] {
        step([this](auto&) {
            client_.reset();
            calls_.clear();
            has_changed_ = true;
        });
    });
}

// An effect may append further effects, which run after it.
template <typename Input>
void PortMapping::step(Input input) {
    paths::PortMapperEffects effects;
    input(effects);
    for (std::size_t i = 0; i < effects.size(); ++i) {
        const paths::PortMapperEffect effect = std::move(effects[i]);
        std::visit([&](const auto& value) { carry_out(value, effects); }, effect);
    }
    if (!std::exchange(is_settling_, true)) settling_.defer(runtime_, [this] { settle(); });
}

void PortMapping::carry_out(const paths::FindGateway&, paths::PortMapperEffects& more) {
    const auto gateway = io::default_gateway();
    if (gateway != gateway_) {
        close_socket();
        close_announcements();
    }
    gateway_ = gateway;
    mapper_.on_gateway(gateway_, runtime_.now(), more);
}

void PortMapping::carry_out(const paths::AskRouter& effect, paths::PortMapperEffects&) {
    send(with_port(gateway_->router, wire::kRouterPort), effect.datagram);
}

void PortMapping::carry_out(const paths::SearchRouter& effect, paths::PortMapperEffects&) {
    client_.reset();  // Cancels requests left from an earlier search.
    calls_.clear();
    send(search_group(), base::as_bytes(effect.text));
}

void PortMapping::carry_out(const paths::CallRouter& effect, paths::PortMapperEffects&) {
    if (!client_ || client_->server().port != effect.port) {
        client_ = std::make_unique<HttpClient>(runtime_,
                                               HttpServer{false, wire::ipv4_text(gateway_->router), effect.port, {}});
        client_->set_proxy(std::nullopt);  // The router is on the local network.
        calls_.clear();
    }
    HttpRequest request;
    request.path = effect.path;
    request.timeout = paths::kCallTimeout;
    request.answer_bytes_max = wire::kUpnpDocumentMax;
    if (!effect.action.empty()) {
        request.method = "POST";
        request.headers = {{"Content-Type", "text/xml; charset=\"utf-8\""}, {"SOAPAction", effect.action}};
    }
    request.body = calls_.emplace_back(effect.body);
    client_->request(std::move(request), [this](HttpResult result) {
        calls_.pop_front();
        has_changed_ = has_changed_ || has_ended_;
        paths::RouterReply reply;
        if (result) reply = {result->status, std::move(result->body)};
        step([&](auto& out) { mapper_.on_reply(reply, runtime_.now(), out); });
    });
}

void PortMapping::carry_out(const paths::MappingChanged&, paths::PortMapperEffects&) {
    has_changed_ = true;
}

void PortMapping::send(const base::SocketAddr& to, base::ByteView datagram) {
    if (!socket_) {
        auto socket = io::UdpSocket::bind(with_port(gateway_->self, 0));
        if (!socket) return;  // Our address is gone, so the network has changed. The request goes unanswered.
        auto watch = runtime_.watch((*socket)->fd(), [this] { receive(); });
        if (!watch) return;
        socket_ = *std::move(socket);
        socket_watch_ = std::move(*watch);
    }
    quic::Transmit transmit;
    transmit.remote = to;
    transmit.payload = datagram;
    transmit.segment_bytes = datagram.size();
    socket_->send(transmit);
}

void PortMapping::receive() {
    bool is_closed = false;
    socket_->receive(
        runtime_.scratch(io::UdpSocket::kScratchBytes),
        [this](const quic::ReceivedDatagram& got) { on_datagram(got.remote, got.payload); },
        [&](const base::SocketAddr& remote, quic::Unreachable) { is_closed |= remote.port == wire::kRouterPort; });
    if (is_closed) step([this](auto& out) { mapper_.on_port_unreachable(runtime_.now(), out); });
}

// Ignores datagrams from any host but the gateway.
void PortMapping::on_datagram(const base::SocketAddr& from, base::ByteView datagram) {
    if (!gateway_ || !has_ip(from, gateway_->router)) return;
    step([&](auto& out) {
        if (from.port == wire::kRouterPort)
            mapper_.on_router_answer(datagram, runtime_.now(), out);
        else
            mapper_.on_search_answer(base::as_text(datagram), runtime_.now(), out);
    });
}

// Listens for router announcements, on a port shared by this machine's nodes. If that fails, a router restart is
// noticed at the next renewal.
void PortMapping::listen() {
    io::Fd socket = io::listen_to_all_hosts(gateway_->self, wire::kAnnouncementPort);
    if (!socket.valid()) return;
    auto watch = runtime_.watch(socket.get(), [this] { hear(); });
    if (!watch) return;
    announcements_ = std::move(socket);
    announcements_watch_ = std::move(*watch);
}

void PortMapping::hear() {
    std::array<std::uint8_t, wire::kRouterAnswerMax + 1> datagram;
    std::span<std::uint8_t> received = datagram;
    const auto remote = io::receive_datagram(announcements_, received);
    if (!remote || !gateway_ || !has_ip(*remote, gateway_->router)) return;
    step([&](auto&) { mapper_.on_announcement(received, runtime_.now()); });
}

void PortMapping::settle() {
    is_settling_ = false;
    if (!mapper_.is_asking()) close_socket();
    if (!mapper_.is_asking() && calls_.empty()) client_.reset();
    if (!mapper_.wants_announcements()) close_announcements();
    if (mapper_.wants_announcements() && !announcements_.valid()) listen();
    timer_.cancel();
    if (const auto deadline = mapper_.next_deadline()) {
        const base::Duration slack = std::clamp((*deadline - runtime_.now()) / 16, base::Duration(0), kSlackMax);
        timer_.at(runtime_, *deadline, slack,
                  [this] { step([this](auto& out) { mapper_.on_deadline(runtime_.now(), out); }); });
    }
    mapped_.reset();
    if (const auto& mapping = mapper_.mapping())
        mapped_ = PortMapped{mapping->external, mapping->until, paths::name(mapping->protocol)};
    if (!std::exchange(has_changed_, false)) return;
    const std::function<void()> changed = changed_;  // Copied, because the callback may destroy this object.
    changed();
}

void PortMapping::close_socket() {
    socket_watch_.reset();
    socket_.reset();
}

void PortMapping::close_announcements() {
    announcements_watch_.reset();
    announcements_.reset();
}

}  // namespace grapevine::host

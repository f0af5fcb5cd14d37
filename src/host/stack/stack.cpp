#include "host/stack/stack.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "host/stack/modules.hpp"
#include "host/stack/stack_impl.hpp"
#include "net/wire/address_offer.hpp"
#include "net/wire/path_probe.hpp"

namespace grapevine::stack {

namespace {

// Checks every segment, because GRO can coalesce probes with QUIC packets.
bool holds_probe(const quic::ReceivedDatagram& datagram) {
    const std::size_t bytes = datagram.payload.size();
    const std::size_t segment = datagram.segment_bytes == 0 ? bytes : datagram.segment_bytes;
    for (std::size_t at = 0; at < bytes; at += segment)
        if (const base::ByteView piece = datagram.payload.subspan(at);
            wire::is_path_probe(piece) || wire::is_address_offer(piece))
            return true;
    return false;
}

}  // namespace

Stack::Stack(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : impl_(std::make_unique<Impl>(config, key, rng, ledger)) {
    for (const services::Module& module : modules())
        if (config.mesh && module.create != nullptr)
            adopt(module.create(impl_->node_.context(), *impl_->streams_, settings_of(module, config.settings)));
}

Stack::~Stack() = default;

void Stack::start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    impl_->addrs_ = addrs;
    impl_->drive(now, [&] { impl_->node_.start(addrs, now); });
}

void Stack::set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    impl_->addrs_ = addrs;
    impl_->drive(now, [&] { impl_->node_.set_addrs(addrs, now); });
}

void Stack::set_local_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->set_local_addrs(addrs, now);
}

void Stack::set_load(const wire::Load& load, base::TimePoint now) {
    impl_->load_ = load;
    impl_->drive(now, [&] { impl_->node_.set_load(load, now); });
}

void Stack::on_datagram(const quic::ReceivedDatagram& datagram, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    if (impl_->silence_.holds(now)) return;
    if (holds_probe(datagram)) return impl_->on_probes(datagram, now);
    if (impl_->guessing_.use_of(datagram.local.port) == paths::PortUse::lent) return;
    impl_->endpoint_.on_datagram(datagram, now);
}

bool Stack::take_echo(const quic::ReceivedDatagram& datagram, base::TimePoint now,
                      const std::function<void(const quic::Transmit&)>& sink) {
    if (impl_->silence_.holds(now) || impl_->guessing_.use_of(datagram.local.port) == paths::PortUse::lent)
        return false;
    return impl_->endpoint_.take_echo(datagram, now, sink);
}

void Stack::on_unreachable(const base::SocketAddr& remote, quic::Unreachable what, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->peer_history_.on_unreachable(remote, what);
    impl_->endpoint_.on_unreachable(remote, now);
    impl_->pump(now);
    impl_->report_heard();  // First, or an old answer would count for the probe that is triggered below.
    for (const auto& peer : impl_->links_.peers_at(remote))
        impl_->drive(now, [&] { impl_->node_.on_unreachable(peer, now); });
}

void Stack::on_deadline(base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->on_deadline(now);
}

std::optional<base::TimePoint> Stack::next_deadline() const {
    return impl_->next_deadline();
}

void Stack::flush(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink) {
    impl_->ledger_.set_now(now);
    impl_->flush(now, sink);
    impl_->note_in_hand(now);
    impl_->check_leaks(now);
}

void Stack::flush_data(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink) {
    impl_->ledger_.set_now(now);
    impl_->pump(now);
    if (!impl_->silence_.holds(now)) impl_->endpoint_.flush_data(now, sink);
}

std::optional<Event> Stack::poll_event() {
    if (impl_->events_.empty()) return std::nullopt;
    Event event = std::move(impl_->events_.front());
    impl_->events_.pop_front();
    return event;
}

void Stack::leave(base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->leave(now);
}

const node::Node& Stack::node() const {
    return impl_->node_;
}

Services* Stack::services() {
    return impl_->services_.get();
}

const Services* Stack::services() const {
    return impl_->services_.get();
}

std::pair<node::Context, transport::StreamTable&> Stack::ports() {
    GRAPEVINE_ASSERT(impl_->streams_.has_value(), "only a node of a mesh has services");
    return {impl_->node_.context(), *impl_->streams_};
}

transport::StreamService& Stack::adopt(std::unique_ptr<transport::StreamService> service) {
    impl_->node_.add(*service);
    impl_->streams_->add(*service);
    return *impl_->added_.emplace_back(std::move(service));
}

void Stack::add_components(services::Components& components) {
    Services& all = *impl_->services_;
    components.add(all.admission, all.records, all.issuing, all.search, all.lookup, all.delivery, all.topics,
                   all.watch);
    components.add<services::Lookups, services::Credentials>(all.lookup, all.admission);
    for (const auto& service : impl_->added_)
        components.add_derived(*service);
}

void Stack::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    if (impl_->services_)
        for (const node::Service* service : impl_->services_->all())
            service->check_health(board, now);
    for (const auto& service : impl_->added_)
        service->check_health(board, now);
}

KnownPeers Stack::known_peers(base::TimePoint now) const {
    KnownPeers known = impl_->node_.known_peers(now);
    if (impl_->services_) known.gateways = impl_->services_->lookup.known_gateways(now);
    return known;
}

RequestId Stack::ping(const base::EndpointId& peer, base::TimePoint now) {
    return impl_->drive(now, [&] { return impl_->node_.ping(peer, now); });
}

std::vector<NeighborRow> Stack::neighbors(base::TimePoint now) const {
    return impl_->neighbors(now);
}

base::Status Stack::join_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& bootstrap,
                               base::TimePoint now) {
    return impl_->drive(now, [&] { return impl_->node_.join_swarm(swarm, bootstrap, now); });
}

void Stack::leave_swarm(const base::SwarmId& swarm, base::TimePoint now) {
    impl_->drive(now, [&] { impl_->node_.leave_swarm(swarm, now); });
}

base::Status Stack::broadcast(const base::SwarmId& swarm, base::ByteView content, base::TimePoint now) {
    if (!impl_->links_.take_room(swarm, content.size(), now))
        return base::fail(base::ErrorCode::exhausted,
                          "swarm '" + swarm.short_hex() + "': a neighbour has not read the earlier broadcasts");
    return impl_->drive(now, [&] { return impl_->node_.broadcast(swarm, content, now); });
}

base::Result<quic::ConnectionRef> Stack::connect(const wire::EndpointAddr& peer, std::string_view alpn,
                                                 base::TimePoint now) {
    impl_->ledger_.set_now(now);
    if ((alpn == wire::kMeshAlpn && impl_->services_) || alpn == wire::kGossipAlpn)
        return base::invalid("ALPN '" + std::string(alpn) + "': belongs to the node itself");
    if (impl_->app_.size() >= kAppConnectionsMax)
        return base::fail(base::ErrorCode::exhausted, "connect: too many connections are open");
    impl_->drive(now, [&] { impl_->node_.learn_address(peer, paths::AddressSource::ticket); });
    auto connection = impl_->endpoint_.connect(peer.id, impl_->paths_to(peer.id), alpn, now);
    if (connection) impl_->app_.try_emplace(*connection, impl_->ledger_, telemetry::Kind::app_connection);
    if (connection) impl_->note_dial(*connection, peer.id, alpn, quic::TrafficClass::data, now);
    return connection;
}

base::Result<quic::StreamRef> Stack::open_stream(quic::ConnectionRef connection, quic::Direction direction) {
    return impl_->endpoint_.open_stream(connection, direction);
}

base::Result<std::size_t> Stack::write(quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data,
                                       bool fin) {
    impl_->endpoint_.note_use(connection, quic::TrafficClass::data);
    return impl_->endpoint_.write(connection, stream, data, fin);
}

void Stack::consume(quic::ConnectionRef connection, quic::StreamRef stream, std::size_t bytes) {
    impl_->endpoint_.consume(connection, stream, bytes);
}

quic::SendState Stack::send_state(quic::ConnectionRef connection, quic::StreamRef stream) const {
    return impl_->endpoint_.send_state(connection, stream);
}

void Stack::reset_stream(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) {
    impl_->endpoint_.reset_stream(connection, stream, code);
}

void Stack::stop_sending(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) {
    impl_->endpoint_.stop_sending(connection, stream, code);
}

base::Status Stack::send_datagram(quic::ConnectionRef connection, base::ByteView data) {
    impl_->endpoint_.note_use(connection, quic::TrafficClass::data);
    return impl_->endpoint_.send_datagram(connection, data);
}

void Stack::close(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now) {
    impl_->ledger_.set_now(now);
    impl_->endpoint_.close(connection, code, reason, now);
}

void Stack::refuse(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now) {
    impl_->endpoint_.penalize(connection, now);
    close(connection, code, reason, now);
}

std::optional<quic::ConnectionStats> Stack::connection_stats(quic::ConnectionRef connection) const {
    return impl_->endpoint_.stats(connection);
}

const base::EndpointId& Stack::id() const {
    return impl_->endpoint_.id();
}

wire::EndpointAddr Stack::addr() const {
    wire::EndpointAddr addr;
    addr.id = id();
    addr.addrs = impl_->node_.announced();
    for (const auto& direct : impl_->addrs_)  // announced() may contain only some of these.
        if (std::find(addr.addrs.begin(), addr.addrs.end(), wire::TransportAddr(direct)) == addr.addrs.end())
            addr.addrs.emplace_back(direct);
    return addr;
}

std::uint64_t Stack::turned_away() const {
    const quic::Counters& c = impl_->endpoint_.counters();
    return c.dropped_unproven + c.dropped_source_limit + c.dropped_handshake_limit + c.dropped_connection_limit +
           c.dropped_gaps;
}

bool Stack::has_neighbor() const {
    return !impl_->node_.mesh_neighbors().empty();
}

std::vector<SeedRow> Stack::seeds(base::TimePoint now) const {
    return impl_->rows_of(impl_->node_.seeds(), now);
}

std::optional<directory::DuplicateKey> Stack::duplicate_key(base::TimePoint now) const {
    auto duplicate = impl_->node_.duplicate_key();
    return duplicate && impl_->silence_.is_told(*duplicate, now) ? std::move(duplicate) : std::nullopt;
}

Why Stack::why(std::string_view name, base::TimePoint now) const {
    return impl_->why(name, now);
}

std::vector<base::EndpointId> Stack::cut_off(base::TimePoint now) const {
    return impl_->cut_off(now);
}

quic::Traffic Stack::traffic() const {
    return impl_->traffic();
}

std::uint64_t Stack::member_changes() const {
    return impl_->member_changes_;
}

UdpState Stack::udp() const {
    return impl_->udp();
}

std::vector<NamedCounter> Stack::named_counters() const {
    return impl_->named_counters();
}
std::vector<telemetry::Metric> Stack::metrics(base::TimePoint now) const {
    return impl_->metrics(now);
}
const telemetry::Ledger& Stack::ledger() const {
    return impl_->ledger_;
}
telemetry::Allowances Stack::allowances() const {
    return impl_->allowances();
}
const telemetry::LeakLimits& Stack::leak_limits() const {
    return impl_->leak_limits_;
}

}  // namespace grapevine::stack

#include "net/quic/endpoint.hpp"

#include <algorithm>
#include <utility>

#include "net/quic/endpoint_impl.hpp"

namespace grapevine::quic {
namespace {

tl::unexpected<base::Error> unknown_connection(ConnectionRef ref) {
    return base::fail(base::ErrorCode::not_found, "connection " + std::to_string(ref.value) + ": not open");
}

}  // namespace

Endpoint::Endpoint(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger)
    : impl_(std::make_unique<Impl>(config, key, rng, ledger)) {}
Endpoint::~Endpoint() = default;

base::Result<ConnectionRef> Endpoint::connect(const base::EndpointId& peer,
                                              const std::vector<base::SocketAddr>& candidates, std::string_view alpn,
                                              base::TimePoint now) {
    return impl_->connect(peer, candidates, alpn, now);
}

void Endpoint::on_datagram(const ReceivedDatagram& datagram, base::TimePoint now) {
    impl_->on_datagram(datagram, now);
}

bool Endpoint::take_echo(const ReceivedDatagram& datagram, base::TimePoint now, const TransmitSink& sink) {
    return datagram.segment_bytes == 0 && is_echo(datagram.payload) && impl_->take_echo(datagram, now, sink);
}

void Endpoint::on_unreachable(const base::SocketAddr& remote, base::TimePoint now) {
    impl_->on_unreachable(remote, now);
}

void Endpoint::on_deadline(base::TimePoint now) {
    impl_->on_deadline(now);
}

std::optional<base::TimePoint> Endpoint::next_deadline() const {
    return impl_->next_deadline();
}

void Endpoint::flush(base::TimePoint now, const TransmitSink& sink) {
    impl_->flush(now, sink);
}

void Endpoint::flush_data(base::TimePoint now, const TransmitSink& sink) {
    impl_->flush_data(now, sink);
}

std::optional<Event> Endpoint::poll_event() {
    return impl_->shared().events.pop();
}

base::Result<StreamRef> Endpoint::open_stream(ConnectionRef connection, Direction direction, std::uint64_t reserve) {
    Connection* found = impl_->touch(connection);
    if (found == nullptr) return unknown_connection(connection);
    return found->open_stream(direction, reserve);
}

void Endpoint::isolate(ConnectionRef connection, StreamRef stream) {
    if (Connection* found = impl_->touch(connection)) found->isolate(stream);
}

void Endpoint::resume(ConnectionRef connection, base::TimePoint now) {
    if (Connection* found = impl_->visit(connection)) found->resume(now);
}

base::Result<std::size_t> Endpoint::write(ConnectionRef connection, StreamRef stream, base::ByteView data, bool fin) {
    Connection* found = impl_->touch(connection);
    if (found == nullptr) return unknown_connection(connection);
    return found->write_stream(stream, data, fin);
}

SendState Endpoint::send_state(ConnectionRef connection, StreamRef stream) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? SendState{} : found->send_state(stream);
}

std::size_t Endpoint::unacknowledged_answers(ConnectionRef connection) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? 0 : found->unacknowledged_answers();
}

void Endpoint::prove(ConnectionRef connection, Proof proof) {
    impl_->prove(connection, proof);
}

void Endpoint::penalize(ConnectionRef connection, base::TimePoint now) {
    impl_->penalize(connection, now);
}

void Endpoint::reset_stream(ConnectionRef connection, StreamRef stream, std::uint64_t code) {
    if (Connection* found = impl_->touch(connection)) found->reset_stream(stream, code);
}

void Endpoint::stop_sending(ConnectionRef connection, StreamRef stream, std::uint64_t code) {
    if (Connection* found = impl_->touch(connection)) found->stop_sending(stream, code);
}

void Endpoint::consume(ConnectionRef connection, StreamRef stream, std::size_t bytes) {
    if (Connection* found = impl_->visit(connection)) found->consume(stream, bytes, impl_->now());
}

base::Status Endpoint::send_datagram(ConnectionRef connection, base::ByteView data) {
    Connection* found = impl_->touch(connection);
    if (found == nullptr) return unknown_connection(connection);
    return found->send_datagram(data);
}

void Endpoint::ping(ConnectionRef connection) {
    if (Connection* found = impl_->touch(connection)) found->ping();
}

void Endpoint::probe(ConnectionRef connection, base::Now now) {
    impl_->probe(connection, now);
}

void Endpoint::close(ConnectionRef connection, std::uint64_t code, std::string_view reason, base::TimePoint now) {
    impl_->close(connection, CloseCause::application_local, code, reason, now);
}

bool Endpoint::shutdown(std::uint64_t code, std::string_view reason, base::TimePoint now) {
    return impl_->shutdown(code, reason, now);
}

base::Result<ConnectionRef> Endpoint::discover_address(const std::vector<base::SocketAddr>& relay,
                                                       base::TimePoint now) {
    const base::EndpointId nobody;  // A relay does not authenticate with a key.
    return impl_->connect(nobody, relay, kAddressDiscoveryAlpn, now, Purpose::address_discovery);
}

std::optional<base::SocketAddr> Endpoint::take_observed() {
    return std::exchange(impl_->shared().observed, std::nullopt);
}

void Endpoint::set_own_addresses(std::vector<base::SocketAddr> addresses, base::TimePoint now) {
    impl_->set_own_addresses(std::move(addresses), now);
}

bool Endpoint::is_dialling(const base::EndpointId& peer) const {
    return impl_->is_dialling(peer);
}

void Endpoint::add_candidates(const base::EndpointId& peer, const std::vector<base::SocketAddr>& candidates,
                              base::TimePoint now) {
    impl_->add_candidates(peer, candidates, now);
}

void Endpoint::dial_again(base::TimePoint now) {
    impl_->dial_again(impl_->connections(), kDialAgainAfter, now);
}

void Endpoint::dial_again(const base::EndpointId& peer, base::TimePoint now) {
    impl_->dial_again(impl_->connections_with(peer), {}, now);
}

void Endpoint::set_liveness(ConnectionRef connection, Liveness liveness) {
    if (Connection* found = impl_->touch(connection)) found->set_liveness(liveness);
}

void Endpoint::try_also(ConnectionRef connection, const std::vector<base::SocketAddr>& addresses) {
    if (Connection* found = impl_->touch(connection)) found->try_also(addresses);
}

void Endpoint::steer(const base::EndpointId& peer, const Steering& steering) {
    impl_->steer(peer, steering);
}

std::optional<ExportedSecret> Endpoint::exported_secret(ConnectionRef connection) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? std::nullopt : found->exported_secret();
}

std::optional<ConnectionStats> Endpoint::stats(ConnectionRef connection) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? std::nullopt : std::optional(found->stats());
}

std::optional<base::TimePoint> Endpoint::last_received(ConnectionRef connection) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? std::nullopt : std::optional(found->last_heard());
}

std::optional<base::TimePoint> Endpoint::last_answered(ConnectionRef connection) const {
    const Connection* found = impl_->find(connection);
    return found == nullptr ? std::nullopt : std::optional(found->last_answered());
}

std::vector<ConnectionRef> Endpoint::connections() const {
    return impl_->connections();
}

std::vector<ConnectionRef> Endpoint::connections_with(const base::EndpointId& peer) const {
    return impl_->connections_with(peer);
}

const Counters& Endpoint::counters() const {
    return impl_->shared().counters;
}

const base::EndpointId& Endpoint::id() const {
    return impl_->shared().self;
}

}  // namespace grapevine::quic

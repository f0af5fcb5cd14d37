#include <grapevine/endpoint.hpp>

#include "api/cpp/convert.hpp"
#include "api/cpp/endpoint_impl.hpp"
#include "platform/files/key_file.hpp"

namespace grapevine {

namespace {

quic::ConnectionRef ref_of(const Connection& connection) {
    return quic::ConnectionRef{connection.ref};
}
quic::StreamRef ref_of(const Stream& stream) {
    return quic::StreamRef{stream.ref};
}

Result<Stream> value_of(const Connection& connection, const base::Result<quic::StreamRef>& stream) {
    if (!stream) return tl::unexpected(stream.error());
    return Stream{connection, stream->value};
}

static_assert(static_cast<int>(quic::EarlyData::accepted) == static_cast<int>(EarlyData::accepted));
static_assert(static_cast<int>(quic::EarlyData::rejected) == static_cast<int>(EarlyData::rejected));

}  // namespace

void Protocol::on_connected(Connection, std::string_view, bool) {}
void Protocol::on_stream(Stream) {}
void Protocol::on_data(Stream, std::span<const std::uint8_t>, bool) {}
void Protocol::on_writable(Stream) {}
void Protocol::on_reset(Stream, std::uint64_t) {}
void Protocol::on_streams_available(Connection) {}
void Protocol::on_datagram(Connection, std::span<const std::uint8_t>) {}
void Protocol::on_closed(Connection, const Closing&) {}

void SwarmListener::on_received(std::string_view, std::span<const std::uint8_t>, std::string_view) {}
void SwarmListener::on_neighbor_up(std::string_view, std::string_view) {}
void SwarmListener::on_neighbor_down(std::string_view, std::string_view) {}
void SwarmListener::on_room(std::string_view) {}
void SwarmListener::on_neighbor_behind(std::string_view, std::string_view) {}
void SwarmListener::on_neighbor_missed(std::string_view, std::string_view, std::uint64_t) {}

Result<std::unique_ptr<Endpoint>> Endpoint::create(Loop& loop, const EndpointOptions& options) {
    host::HostConfig config;
    const auto bind = parse_all(options.bind, wire::parse_bind);
    if (!bind) return tl::unexpected(bind.error());
    config.bind = *bind;
    if (const auto set = set_relays(config, options.relays, options.relay_ca.string()); !set)
        return tl::unexpected(set.error());
    config.stack.quic.alpns = options.alpns;
    config.stack.quic.zero_rtt = options.zero_rtt;
    const auto key = options.key_file.empty() ? base::Result<base::SecretKey>(base::SecretKey::generate())
                                              : io::load_or_mint_key(options.key_file);
    if (!key) return tl::unexpected(key.error());
    auto impl = Impl::start(loop.runtime(), config, *key);
    if (!impl) return tl::unexpected(impl.error());
    return std::unique_ptr<Endpoint>(new Endpoint(std::move(*impl)));
}

Endpoint::Endpoint(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {
    impl_->set_self(this);
}
Endpoint::~Endpoint() = default;

Endpoint::Impl& Endpoint::impl(const std::source_location& where) const {
    impl_->runtime().check_thread(where);
    return *impl_;
}

std::string Endpoint::id() const {
    return impl().stack().id().hex();
}
std::string Endpoint::ticket() const {
    return wire::ticket_text(impl().stack().addr());
}

std::vector<std::string> Endpoint::addresses() const {
    std::vector<std::string> all;
    for (const base::SocketAddr& addr : impl().host().addrs())
        all.push_back(addr.text());
    return all;
}

Status Endpoint::serve(std::string_view alpn, Protocol& protocol) {
    return impl().serve(alpn, protocol);
}

Result<Connection> Endpoint::connect(std::string_view ticket, std::string_view alpn, Protocol& protocol) {
    return impl().connect(ticket, alpn, protocol);
}

std::optional<ConnectionState> Endpoint::state(Connection connection) const {
    const auto stats = impl().stack().connection_stats(ref_of(connection));
    if (!stats) return std::nullopt;
    return ConnectionState{stats->handshake_complete, static_cast<EarlyData>(stats->early_data)};
}

Result<Stream> Endpoint::open_bidirectional(Connection connection) {
    return value_of(connection, impl().stack().open_stream(ref_of(connection), quic::Direction::bidirectional));
}

Result<Stream> Endpoint::open_unidirectional(Connection connection) {
    return value_of(connection, impl().stack().open_stream(ref_of(connection), quic::Direction::unidirectional));
}

Result<std::size_t> Endpoint::write(Stream stream, std::span<const std::uint8_t> data, bool fin) {
    return impl().touched(impl().stack().write(ref_of(stream.connection), ref_of(stream), data, fin));
}

void Endpoint::pause(Stream stream) {
    impl().pause(ref_of(stream.connection), ref_of(stream));
}
void Endpoint::resume(Stream stream) {
    impl().resume(ref_of(stream.connection), ref_of(stream));
}

void Endpoint::reset(Stream stream, std::uint64_t code) {
    impl().stack().reset_stream(ref_of(stream.connection), ref_of(stream), code);
    impl().host().touch();
}

void Endpoint::stop(Stream stream, std::uint64_t code) {
    impl().stack().stop_sending(ref_of(stream.connection), ref_of(stream), code);
    impl().host().touch();
}

Status Endpoint::send_datagram(Connection connection, std::span<const std::uint8_t> data) {
    return impl().touched(impl().stack().send_datagram(ref_of(connection), data));
}

void Endpoint::close(Connection connection, std::uint64_t code, std::string_view reason) {
    impl().stack().close(ref_of(connection), code, reason, impl().now());
    impl().host().touch();
}

Status Endpoint::join(std::string_view swarm, const std::vector<std::string>& tickets, SwarmListener& listener) {
    return impl().join(swarm, tickets, listener);
}
Status Endpoint::broadcast(std::string_view swarm, std::span<const std::uint8_t> content) {
    const auto id = base::SwarmId::parse(swarm);
    if (!id) return tl::unexpected(id.error());
    return impl().touched(impl().stack().broadcast(*id, content, impl().now()));
}
void Endpoint::leave(std::string_view swarm) {
    impl().leave(swarm);
}
void Endpoint::shutdown(std::function<void()> done) {
    impl().shutdown(std::move(done));
}

}  // namespace grapevine

#include "kernel/transport/streams.hpp"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <variant>

#include "base/assert.hpp"

namespace grapevine::transport {

void Streams::connect(const base::EndpointId& peer) {
    StreamTable::Dialled& dialled = table_.dialled_[peer];
    dialled.holders.insert(table_.index_of(owner_));
    if (dialled.up) table_.to_tell_->push_back(peer);
    table_.work_.tell(node::HoldSession{peer});
}

void Streams::release(const base::EndpointId& peer) {
    const auto it = table_.dialled_.find(peer);
    if (it == table_.dialled_.end()) return;
    it->second.holders.erase(table_.index_of(owner_));
    if (!it->second.holders.empty()) return;
    table_.work_.tell(node::FreeSession{peer});
    if (!it->second.up) table_.dialled_.erase(it);
}

std::optional<quic::ConnectionRef> Streams::session_to(const base::EndpointId& peer) const {
    const auto it = table_.dialled_.find(peer);
    if (it == table_.dialled_.end() || !it->second.told.contains(table_.index_of(owner_))) return std::nullopt;
    return it->second.up->connection;
}

void Streams::disconnect(quic::ConnectionRef connection, std::string_view rule) {
    table_.sessions_.end(connection, rule, table_.kernel_.now(), table_.out_);
}

base::Result<StreamId> Streams::open(quic::ConnectionRef connection, std::uint64_t reserve) {
    const auto stream = table_.endpoint_.open_stream(connection, quic::Direction::bidirectional, reserve);
    if (!stream) return tl::unexpected(stream.error());
    const StreamId id{connection, *stream};
    table_.streams_[id] = {&owner_};
    table_.sessions_.retain(connection);
    return id;
}

void Streams::isolate(StreamId id) {
    if (const auto it = table_.streams_.find(id); it != table_.streams_.end()) it->second.is_isolated = true;
    table_.endpoint_.isolate(id.connection, id.stream);
}

base::Result<std::size_t> Streams::write(StreamId id, base::ByteView data, node::Last last) {
    table_.endpoint_.note_use(id.connection, quic::TrafficClass::data);
    return table_.endpoint_.write(id.connection, id.stream, data, last == node::Last::yes);
}

void Streams::consume(StreamId id, std::size_t bytes) {
    table_.endpoint_.consume(id.connection, id.stream, bytes);
}

void Streams::reset(StreamId id, std::uint64_t code) {
    table_.endpoint_.reset_stream(id.connection, id.stream, code);
}

void Streams::stop(StreamId id, std::uint64_t code) {
    table_.endpoint_.stop_sending(id.connection, id.stream, code);
}

quic::SendState Streams::send_state(StreamId id) const {
    return table_.endpoint_.send_state(id.connection, id.stream);
}

void Streams::let_idle(StreamId id) {
    table_.let_idle(id);
}

void Streams::attach(quic::ConnectionRef connection, base::Duration keep_alive) {
    table_.sessions_.attach(connection, keep_alive, table_.kernel_.now(), table_.out_);
}

void Streams::detach(quic::ConnectionRef connection) {
    table_.sessions_.detach(connection, table_.kernel_.now(), table_.out_);
}

base::TimePoint Streams::last_heard(quic::ConnectionRef connection) const {
    return table_.endpoint_.last_received(connection).value_or(table_.kernel_.now().time());
}

StreamTable::StreamTable(const node::Context& context, quic::Endpoint& endpoint, MeshSessions& sessions,
                         SessionEffects& out)
    : kernel_(context.kernel),
      work_(context.work),
      endpoint_(endpoint),
      sessions_(sessions),
      out_(out),
      to_tell_(context.work, [this](const auto& peers) {
          for (const base::EndpointId& peer : peers)
              tell_up(peer);
      }) {}

void StreamTable::add(StreamService& service) {
    for (unsigned next = 0; next <= std::numeric_limits<std::uint8_t>::max(); ++next) {
        const auto takes = [tag = static_cast<std::uint8_t>(next)](const auto* one) { return one->takes_stream(tag); };
        GRAPEVINE_ASSERT(!takes(&service) || std::ranges::none_of(services_, takes),
                         ("two services take the stream tag " + std::to_string(next)).c_str());
    }
    services_.push_back(&service);
}

std::size_t StreamTable::index_of(const StreamService& service) const {
    return static_cast<std::size_t>(std::ranges::find(services_, &service) - services_.begin());
}

bool StreamTable::on_event(const quic::Event& event, base::TimePoint now) {
    return std::visit(
        [&](const auto& e) {
            using E = std::decay_t<decltype(e)>;
            if constexpr (requires { e.stream; }) {
                const StreamId id{e.connection, e.stream};
                const auto it = streams_.find(id);
                if constexpr (std::is_same_v<E, quic::StreamData>)
                    if (it == streams_.end()) return adopt(e, now);
                if (it == streams_.end()) return false;
                const node::Kernel::Input input(kernel_, now);
                StreamService* const owner = it->second.owner;
                if constexpr (std::is_same_v<E, quic::StreamData>) on_data(e);
                if constexpr (std::is_same_v<E, quic::StreamClosed>) close(id);
                if (owner == nullptr) return true;
                if constexpr (std::is_same_v<E, quic::StreamWritable>) owner->on_writable(id);
                if constexpr (std::is_same_v<E, quic::StreamReset>) owner->on_reset(e);
                if constexpr (std::is_same_v<E, quic::StreamStopped>) owner->on_stopped(e);
                return true;
            } else if constexpr (std::is_same_v<E, quic::StreamsAvailable>) {
                const node::Kernel::Input input(kernel_, now);
                for (StreamService* service : services_)
                    service->on_streams_available(e.connection);
            }
            return false;
        },
        event);
}

bool StreamTable::adopt(const quic::StreamData& event, base::TimePoint now) {
    if (event.data.empty()) return false;
    const std::uint8_t tag = event.data.front();
    const auto service = std::ranges::find_if(services_, [&](const auto* one) { return one->takes_stream(tag); });
    if (service == services_.end() && tag < kFirstServiceTag) return false;
    const auto sender = sessions_.hand_over(event);
    if (!sender) return false;
    const node::Kernel::Input input(kernel_, now);
    const StreamId id{event.connection, event.stream};
    if (service == services_.end()) sessions_.count_unknown_stream();
    streams_[id] = {service == services_.end() ? nullptr : *service};
    if (service == services_.end() || !(*service)->on_incoming(id, *sender, tag)) discard(id, kCloseRefused);
    on_data(event);
    return true;
}

void StreamTable::discard(StreamId id, std::uint64_t code) {
    streams_.at(id).owner = nullptr;
    endpoint_.reset_stream(id.connection, id.stream, code);
    endpoint_.stop_sending(id.connection, id.stream, code);
    let_idle(id);
}

void StreamTable::on_data(const quic::StreamData& event) {
    endpoint_.note_use(event.connection, quic::TrafficClass::data);
    if (StreamService* owner = streams_.at({event.connection, event.stream}).owner) return owner->on_data(event);
    endpoint_.consume(event.connection, event.stream, event.data.size());
}

void StreamTable::let_idle(StreamId id) {
    const auto it = streams_.find(id);
    if (it != streams_.end() && std::exchange(it->second.holds_session, false))
        sessions_.release(id.connection, kernel_.now());
}

void StreamTable::close(StreamId id) {
    let_idle(id);
    if (StreamService* owner = streams_.extract(id).mapped().owner) owner->on_closed(id);
}

// The session may have no holders, if it was requested just before another one ended.
void StreamTable::on_session_up(const SessionUp& session, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    Dialled& dialled = dialled_[session.peer];
    dialled.up = session;
    dialled.told.clear();
    if (dialled.holders.empty()) work_.tell(node::FreeSession{session.peer});
    tell_up(session.peer);
}

void StreamTable::tell_up(const base::EndpointId& peer) {
    for (std::size_t index = 0; index < services_.size(); ++index) {
        const auto it = dialled_.find(peer);
        if (it == dialled_.end() || !it->second.up) return;
        if (it->second.holders.contains(index) && it->second.told.insert(index).second)
            services_[index]->on_session_up(*it->second.up);
    }
}

void StreamTable::on_session_down(const SessionDown& session, base::TimePoint now) {
    const auto ended = dialled_.extract(session.peer);
    if (ended.empty()) return;
    const node::Kernel::Input input(kernel_, now);
    for (std::size_t index = 0; index < services_.size(); ++index)
        if (ended.mapped().holders.contains(index) || ended.mapped().told.contains(index))
            services_[index]->on_session_down(session);
}

void StreamTable::on_session_ended(quic::ConnectionRef connection, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    for (StreamService* service : services_)
        service->on_session_ended(connection);
    const StreamId first{connection, quic::StreamRef{std::numeric_limits<std::int64_t>::min()}};
    for (auto it = streams_.lower_bound(first); it != streams_.end() && it->first.connection == connection;
         it = streams_.lower_bound(first))
        close(it->first);
}

// Resets the streams that are not isolated, so that their data does not arrive long after the outage.
void StreamTable::on_session_parked(quic::ConnectionRef connection, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    for (StreamService* service : services_)
        service->on_session_parked(connection);
    for (auto it = streams_.lower_bound({connection, {}}); it != streams_.end() && it->first.connection == connection;
         ++it) {
        StreamService* const owner = it->second.owner;
        if (owner == nullptr || it->second.is_isolated) continue;
        discard(it->first, kCloseIdle);
        owner->on_closed(it->first);
    }
}

bool StreamTable::write_more(base::TimePoint now) {
    if (std::ranges::none_of(services_, &StreamService::wants_to_write)) return false;
    const node::Kernel::Input input(kernel_, now);
    for (StreamService* service : services_)
        if (service->wants_to_write()) service->write_more();
    return true;
}

void StreamTable::count_held(HeldBytes& out) const {
    for (const StreamService* service : services_)
        service->count_held(out);
}

}  // namespace grapevine::transport

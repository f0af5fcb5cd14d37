#pragma once

// The streams of services: bidirectional QUIC streams on sessions of the mesh protocol (mesh_sessions.hpp). The kernel
// keeps one table of them, and passes their events to the service that owns each. HACKING.md, "A service", has the
// steps.
//
// The first byte that the opener writes is a tag, which tells the other side which service the stream is for. Tags
// below kFirstServiceTag belong to the built-in frames. A stream with a higher tag that no service takes is
// reset. The peer is authenticated, and admitted if the mesh is closed. A session has at most 100 streams of each side
// at a time, for all services together, besides those that are isolated. No stream has a timeout.
//
// SessionUp, SessionDown and Sender are in session_types.hpp, the events of streams in net/quic/quic_types.hpp.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "kernel/node/kernel.hpp"
#include "kernel/transport/held_bytes.hpp"
#include "kernel/transport/mesh_sessions.hpp"
#include "net/quic/endpoint.hpp"

namespace grapevine::transport {

inline constexpr std::uint8_t kFirstServiceTag = 0x60;
// A session allows 100 streams. A service that opens many must leave this many for the kernel and other services.
inline constexpr std::uint64_t kStreamsReserved = 32;

// Ids are never reused. Calls with the id of a closed stream do nothing or fail, except for consume().
struct StreamId {
    quic::ConnectionRef connection;
    quic::StreamRef stream;
    friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

class StreamService : public node::Service {
public:
    // Whether streams that begin with this byte are for this service.
    [[nodiscard]] virtual bool takes_stream(std::uint8_t tag) const = 0;

    // The answer to Streams::connect(): streams can be opened on `session.connection`.
    virtual void on_session_up(const SessionUp& /*session*/) {}
    // The session could not be established, or has ended. No release() is needed.
    virtual void on_session_down(const SessionDown& /*session*/) {}
    // Called when the peer allows more streams, after Streams::open() failed for lack of them.
    virtual void on_streams_available(quic::ConnectionRef /*connection*/) {}
    // Any session has ended, whoever dialled it. on_closed() follows for each of its streams.
    virtual void on_session_ended(quic::ConnectionRef /*connection*/) {}
    // A session that we dialled has fallen silent. on_closed() follows for each of its streams that is not isolated,
    // and then on_session_down(). The same connection may come up again.
    virtual void on_session_parked(quic::ConnectionRef /*connection*/) {}

    // A peer has opened a stream. on_data() follows, and begins with the tag. False refuses the stream.
    [[nodiscard]] virtual bool on_incoming(StreamId /*stream*/, const Sender& /*from*/, std::uint8_t /*tag*/) {
        return true;
    }
    // `data` is valid during the call, and may be empty if `fin` is set. The peer gets flow-control credit only for the
    // bytes passed to Streams::consume().
    virtual void on_data(const quic::StreamData& event) = 0;
    // Called when there is room again after Streams::write() accepted only part of its data.
    virtual void on_writable(StreamId /*stream*/) {}
    // The peer has reset its direction, or asks us to stop sending. Our direction stays open until we end it.
    virtual void on_reset(const quic::StreamReset& /*event*/) {}
    virtual void on_stopped(const quic::StreamStopped& /*event*/) {}
    // Called once for each stream, when both directions have ended or its session has.
    virtual void on_closed(StreamId /*stream*/) {}

    // Before packets are sent, write_more() is called for as long as wants_to_write() holds.
    [[nodiscard]] virtual bool wants_to_write() const { return false; }
    virtual void write_more() {}
    // Adds the bytes that this service buffers for each session. Peers that make a node hold too much are disconnected.
    virtual void count_held(HeldBytes& /*out*/) const {}
};

class StreamTable;

// One service's access to the table. Call it from a function of Service, or while holding a node::Kernel::Input.
class Streams {
public:
    // Arguments passed by reference must outlive this object.
    Streams(StreamTable& table, StreamService& owner) : table_(table), owner_(owner) {}

    // Dials the peer if necessary, and keeps the session until release(). The result is on_session_down() or
    // on_session_up(); the latter is called only once per session. The peer must not be this node. Calls do not nest:
    // one release() undoes all of this service's calls for the peer.
    void connect(const base::EndpointId& peer);
    void release(const base::EndpointId& peer);
    // The session reported by on_session_up(), if it is still up.
    [[nodiscard]] std::optional<quic::ConnectionRef> session_to(const base::EndpointId& peer) const;
    // Closes a session because its peer violated the protocol. `rule` says how.
    void disconnect(quic::ConnectionRef connection, std::string_view rule);

    // Fails if the session is gone, or if opening a stream would leave fewer than `reserve` that the peer allows.
    base::Result<StreamId> open(quic::ConnectionRef connection, std::uint64_t reserve = 0);
    // Call at both ends of a long-lived stream; see quic::Endpoint::isolate(). The service must limit their number.
    void isolate(StreamId id);
    // Copies as much as the stream's send buffer takes (quic::Limits::send_buffer_bytes), and returns how much that
    // was. If it was less than all, `last` is ignored, and on_writable() follows.
    base::Result<std::size_t> write(StreamId id, base::ByteView data, node::Last last = node::Last::no);
    // Call for every byte received, even a discarded one. Until then the stream counts against the peer's limit.
    void consume(StreamId id, std::size_t bytes);
    // reset() aborts our direction of a stream. stop() asks the peer to abort its direction.
    void reset(StreamId id, std::uint64_t code);
    void stop(StreamId id, std::uint64_t code);
    [[nodiscard]] quic::SendState send_state(StreamId id) const;
    // Stops this stream from keeping its session open, so that the session can be closed as idle.
    void let_idle(StreamId id);

    // For the service that attaches leaves; see rule 12 of mesh_sessions.hpp.
    void attach(quic::ConnectionRef connection, base::Duration keep_alive);
    void detach(quic::ConnectionRef connection);
    [[nodiscard]] base::TimePoint last_heard(quic::ConnectionRef connection) const;

private:
    StreamTable& table_;
    StreamService& owner_;
};

class StreamTable {
public:
    // The arguments must outlive this object. Session effects are appended to `out`.
    StreamTable(const node::Context& context, quic::Endpoint& endpoint, MeshSessions& sessions, SessionEffects& out);

    // Asserts that no other service takes one of its tags.
    void add(StreamService& service);

    // Returns false if the event does not concern a service's stream.
    bool on_event(const quic::Event& event, base::TimePoint now);
    void on_session_up(const SessionUp& session, base::TimePoint now);
    void on_session_down(const SessionDown& session, base::TimePoint now);
    void on_session_ended(quic::ConnectionRef connection, base::TimePoint now);
    void on_session_parked(quic::ConnectionRef connection, base::TimePoint now);
    // Returns false if no service had anything to write.
    bool write_more(base::TimePoint now);
    void count_held(HeldBytes& out) const;
    [[nodiscard]] std::size_t size() const { return streams_.size(); }

private:
    friend class Streams;
    struct Entry {
        StreamService* owner = nullptr;  // Null: the stream was refused, and its data is discarded.
        bool holds_session = true;
        bool is_isolated = false;
    };
    struct Dialled {
        std::set<std::size_t> holders, told;  // Indices of the services that hold the session, and that know it is up.
        std::optional<SessionUp> up;
    };

    [[nodiscard]] std::size_t index_of(const StreamService& service) const;
    bool adopt(const quic::StreamData& event, base::TimePoint now);
    void on_data(const quic::StreamData& event);
    void tell_up(const base::EndpointId& peer);
    void let_idle(StreamId id);
    void discard(StreamId id, std::uint64_t code);
    void close(StreamId id);

    node::Kernel& kernel_;
    node::Work& work_;
    quic::Endpoint& endpoint_;
    MeshSessions& sessions_;
    SessionEffects& out_;
    std::vector<StreamService*> services_;
    std::map<StreamId, Entry> streams_;  // QUIC limits the streams of each session.
    std::map<base::EndpointId, Dialled> dialled_;
    node::Outputs<std::vector<base::EndpointId>> to_tell_;
};

}  // namespace grapevine::transport

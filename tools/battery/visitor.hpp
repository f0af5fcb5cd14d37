#pragma once

// A raw client of the mesh protocol (kernel/wire/mesh.hpp), for tests. It says hello as a visitor from another mesh,
// and then sends any frames or bytes. It has its own socket and QUIC endpoint, so no node code stands between the test
// and the node under test.
//
// Calls block, each up to its timeout. The error `invalid` means that the node did something forbidden. Any other error
// may be due to the network, or to the node's death.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "kernel/node/exchange.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/endpoint.hpp"
#include "net/wire/addr.hpp"
#include "platform/net/udp_socket.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::apps {

class Visitor {
public:
    struct Host {
        std::string name;  // Used in errors.
        wire::EndpointAddr addr;
    };
    // Returns an admission ticket for this id, if the mesh is closed.
    using IssueAdmissionTicket = std::function<base::Result<base::Bytes>(const base::EndpointId&)>;

    // Dials the node, and both say hello.
    static base::Result<std::unique_ptr<Visitor>> greet(Host host, const IssueAdmissionTicket& ticket,
                                                        base::Duration patience);
    ~Visitor();
    Visitor(const Visitor&) = delete;
    Visitor& operator=(const Visitor&) = delete;

    // Sends one frame of the mesh service, and returns the answering frame.
    base::Result<wire::MeshFrame> ask(const wire::MeshFrame& frame);
    // Pings the node to check that the session is alive.
    base::Status check();
    // Assigns a sequence number, delivers the message and returns its outcome.
    base::Result<wire::Outcome> deliver(wire::Deliver message);
    // Like deliver(), for a message too large for one frame.
    base::Result<wire::Outcome> deliver_large(wire::Deliver message);
    // Opens a named byte stream.
    base::Result<quic::StreamRef> open_bytes(const std::string& name);

    // The receive state of a stream.
    struct Heard {
        base::Bytes bytes;                   // Not yet consumed.
        bool has_finished = false;           // The node sent FIN.
        std::optional<std::uint64_t> reset;  // Set if the node reset the stream.
        [[nodiscard]] bool is_over() const { return has_finished || reset.has_value(); }
    };
    base::Result<quic::StreamRef> open(base::ByteView bytes, node::Last last);
    void write(quic::StreamRef stream, base::ByteView bytes, node::Last last);
    [[nodiscard]] Heard& heard(quic::StreamRef stream) { return streams_[stream].heard; }
    // Returns the number of bytes that were written but that the stream has not accepted yet.
    [[nodiscard]] std::size_t unsent(quic::StreamRef stream) const;
    // Stops reading the stream, so that the node gets no more flow-control credit on it.
    void stop_reading(quic::StreamRef stream) { streams_[stream].is_read = false; }
    void forget(quic::StreamRef stream) { streams_.erase(stream); }

    // Runs all visitors until `is_done`, which may write. Returns false on a timeout or a lost connection.
    static bool serve(std::span<Visitor* const> visitors, base::Duration most, const std::function<bool()>& is_done);
    // Runs only this visitor until `is_done`. Errors: the connection is lost, or the wait times out.
    base::Status wait(const std::function<bool()>& is_done);
    // Why the connection is lost.
    [[nodiscard]] const std::optional<base::Error>& lost() const { return lost_; }

private:
    struct Stream {
        base::Bytes unsent;
        bool finishes = false;  // Send FIN after the unsent data.
        bool is_read = true;
        Heard heard;
    };

    Visitor(Host host, std::unique_ptr<io::UdpSocket> socket, base::Duration patience);
    base::Status say_hello(const IssueAdmissionTicket& ticket);
    // Waits for the next complete frame.
    template <typename Frame, typename Reader>
    base::Result<Frame> next_frame(quic::StreamRef stream, Reader& reader);
    base::Result<wire::Outcome> outcome(quic::StreamRef stream, wire::DeliveryFrameReader& reader,
                                        wire::MessageSequence sequence);
    void push(quic::StreamRef stream);
    void receive();
    base::TimePoint flush();
    bool take_events();
    void take(quic::Event& event);
    void take(const quic::CloseReason& reason);

    Host host_;
    base::Duration patience_;
    std::unique_ptr<io::UdpSocket> socket_;
    std::vector<std::uint8_t> scratch_;
    base::Rng rng_;
    telemetry::Ledger ledger_;
    quic::Endpoint endpoint_;
    quic::ConnectionRef connection_;
    bool is_connected_ = false;
    std::optional<base::Error> lost_;
    std::map<quic::StreamRef, Stream> streams_;
    std::optional<quic::StreamRef> deliveries_;  // The single stream that carries all messages.
    wire::DeliveryFrameReader outcomes_;
    std::uint64_t sequence_ = 0;
};

}  // namespace grapevine::apps

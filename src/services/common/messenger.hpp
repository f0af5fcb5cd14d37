#pragma once

// What the delivery service offers to other services: messages and streams by name. They use reserved names
// (wire::is_reserved_name), which applications cannot serve.

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "kernel/node/exchange.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::services {

// Which side opened a named stream that belongs to a service, not to the application. An outgoing stream is identified
// by its message's sequence number, an incoming one by a number that the service assigns.
enum class StreamOpener : std::uint8_t { us, them };
struct OwnStream {
    StreamOpener opener = StreamOpener::us;
    std::uint64_t value = 0;
    friend auto operator<=>(const OwnStream&, const OwnStream&) = default;
};

// Accept the peer's OpenStream numbered `message` as `stream`.
struct TakeStream {
    base::EndpointId peer;
    wire::MessageSequence message;
    OwnStream stream;
};
// The result of opening an outgoing stream.
enum class StreamFate : std::uint8_t { open, failed };
struct StreamDecided {
    OwnStream stream;
    StreamFate fate = StreamFate::open;
};
// Write to a stream. Wait for Handler::on_taken() before writing to it again.
struct SayOnStream {
    OwnStream stream;
    base::Bytes data;
};
struct ResetStream {
    OwnStream stream;
    std::uint32_t code = 0;
};

class Messenger {
public:
    using OnFinished = std::function<void(delivery::Finished&)>;
    class Handler {
    public:
        // Called for a request to a reserved name. The service must answer with reply(), now or later.
        virtual void on_request(const base::EndpointId& peer, const wire::Deliver& request) = 0;
        // Called when the peer's session has ended or was replaced. Its open requests no longer need an answer.
        virtual void on_sender_changed(const base::EndpointId& peer) = 0;

    protected:
        ~Handler() = default;
    };

    // `finished` is called once, in a later step. Returns nullopt, and never calls it, if the submission is refused.
    virtual std::optional<delivery::MessageSequence> send(delivery::Submission submission, OnFinished finished) = 0;
    virtual void call_off(delivery::MessageSequence message) = 0;
    virtual void reply(delivery::SendOutcome outcome) = 0;
    virtual void set_handler(Handler& handler) = 0;

protected:
    ~Messenger() = default;
};

// Open a stream with Messenger::send() of kind `stream`. When that finishes, pass StreamDecided to this interface.
class NamedStreams {
public:
    class Handler {
    public:
        // Called when a peer opens a stream to a reserved name. Answer with TakeStream or Messenger::reply().
        virtual void on_open(const base::EndpointId& peer, const wire::OpenStream& asked) = 0;
        virtual void on_bytes(const OwnStream& stream, base::ByteView data, node::Last last) = 0;
        // The result of SayOnStream. `untaken` is the tail that did not fit; if there is one, on_room() follows.
        virtual void on_taken(const OwnStream& stream, base::Bytes untaken) = 0;
        virtual void on_room(const OwnStream& stream) = 0;
        virtual void on_over(const OwnStream& stream, std::string_view why) = 0;

    protected:
        ~Handler() = default;
    };

    virtual void carry(const TakeStream& taken) = 0;
    virtual void carry(const StreamDecided& decided) = 0;
    virtual void carry(SayOnStream said) = 0;
    virtual void carry(const ResetStream& reset) = 0;
    virtual void set_handler(Handler& handler) = 0;

protected:
    ~NamedStreams() = default;
};

}  // namespace grapevine::services

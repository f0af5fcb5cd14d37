#pragma once

// The side of a forwarded connection that leads to the peer. Its calls take effect in the next turn of the host.

#include <string_view>
#include "services/forward/port.hpp"

namespace grapevine::services::forward {

// The codes with which a forwarder resets a stream.
enum class TunnelReset : std::uint32_t { by_program = 1, by_rule = 2 };

class TunnelStream {
public:
    virtual ~TunnelStream() = default;

    // Accept or refuse a stream that is not open yet. accept() is for incoming streams, and returns false if the peer
    // has given up.
    virtual bool accept() = 0;
    virtual void refuse(std::string_view reason) = 0;

    // Returns the number of bytes accepted. After a short write, StreamRoom or the end of the stream follows.
    virtual std::size_t write(base::ByteView data, node::Last last) = 0;
    virtual void consume(std::size_t bytes) = 0;
    [[nodiscard]] virtual quic::SendState send_state() const = 0;
    // Resets the stream, unless it has already ended.
    virtual void close(TunnelReset code) = 0;
};

// A stream by name, on the session with another node.
class NamedStream : public TunnelStream {
public:
    NamedStream(const Parts& parts, ByteStreamRef stream) : parts_(parts), stream_(stream) {}

    bool accept() override;
    void refuse(std::string_view reason) override;
    std::size_t write(base::ByteView data, node::Last last) override;
    void consume(std::size_t bytes) override;
    [[nodiscard]] quic::SendState send_state() const override;
    void close(TunnelReset code) override;

private:
    const Parts& parts_;
    ByteStreamRef stream_;
};

}  // namespace grapevine::services::forward

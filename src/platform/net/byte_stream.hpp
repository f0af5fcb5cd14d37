#pragma once

// A byte stream over a connected, non-blocking socket; tls_stream.hpp adds TLS. No call blocks. Each returns what it
// waits for, so that the owner's event loop decides when to call again.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "platform/net/certificate_validity.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {

struct StreamStep {
    enum class State : std::uint8_t {
        done,        // `bytes` (more than zero) were transferred, or the handshake is complete.
        want_read,   // Retry when the socket is readable.
        want_write,  // Retry when the socket is writable.
        closed,      // The peer closed the stream cleanly.
        failed,      // `error` says why; nothing more can be done.
    };
    State state = State::failed;
    std::size_t bytes = 0;
    std::string error;
};

class ByteStream {
public:
    virtual ~ByteStream() = default;
    virtual StreamStep handshake() = 0;
    virtual StreamStep read(std::span<std::uint8_t> out) = 0;
    // After want_write, the caller must pass the same data again.
    virtual StreamStep write(std::string_view data, More more) = 0;
    // Shuts down gracefully as far as possible without blocking. Does not close the socket.
    virtual void close() = 0;
    // The validity of the certificate that the server showed in the handshake.
    [[nodiscard]] virtual std::optional<CertificateValidity> certificate() const { return std::nullopt; }
};

class PlainStream : public ByteStream {
public:
    explicit PlainStream(int fd) : fd_(fd) {}
    StreamStep handshake() override;
    StreamStep read(std::span<std::uint8_t> out) override;
    StreamStep write(std::string_view data, More more) override;
    void close() override {}

private:
    int fd_;
};

}  // namespace grapevine::io

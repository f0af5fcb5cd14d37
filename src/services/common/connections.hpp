#pragma once

// QUIC connections with other protocols than the mesh's. The functions are as those of quic::Endpoint.

#include <string_view>
#include "base/result.hpp"
#include "net/quic/quic_types.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::services {

class Connections {
public:
    virtual base::Result<quic::ConnectionRef> connect(const wire::EndpointAddr& peer, std::string_view alpn,
                                                      base::TimePoint now) = 0;
    virtual base::Result<quic::StreamRef> open_stream(quic::ConnectionRef connection, quic::Direction direction) = 0;
    virtual base::Result<std::size_t> write(quic::ConnectionRef connection, quic::StreamRef stream, base::ByteView data,
                                            bool fin) = 0;
    virtual void consume(quic::ConnectionRef connection, quic::StreamRef stream, std::size_t bytes) = 0;
    [[nodiscard]] virtual quic::SendState send_state(quic::ConnectionRef connection, quic::StreamRef stream) const = 0;
    virtual void reset_stream(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) = 0;
    virtual void stop_sending(quic::ConnectionRef connection, quic::StreamRef stream, std::uint64_t code) = 0;
    virtual void close(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason,
                       base::TimePoint now) = 0;
    virtual void refuse(quic::ConnectionRef connection, std::uint64_t code, std::string_view reason,
                        base::TimePoint now) = 0;

protected:
    ~Connections() = default;
};

}  // namespace grapevine::services

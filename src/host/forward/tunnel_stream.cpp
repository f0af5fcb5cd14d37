#include "host/forward/tunnel_stream.hpp"

#include "host/host.hpp"
#include "host/stack/services.hpp"

namespace grapevine::io {

bool NamedStream::accept() {
    host_.touch();
    return host_.stack().services()->delivery.answer({stream_.value}, {}, host_.now()) != delivery::Answered::late;
}

void NamedStream::refuse(std::string_view reason) {
    host_.touch();
    services::Delivery& service = host_.stack().services()->delivery;
    if (stream_.side == stack::StreamSide::ours)
        service.cancel({stream_.value}, host_.now());
    else
        service.answer({stream_.value}, {delivery::Disposition::refused, base::to_bytes(reason)}, host_.now());
}

std::size_t NamedStream::write(base::ByteView data, node::Last last) {
    host_.touch();
    return host_.stack().services()->streams.write(stream_, data, last, host_.now()).value_or(0);
}

void NamedStream::consume(std::size_t bytes) {
    host_.touch();
    host_.stack().services()->streams.consume(stream_, bytes, host_.now());
}

quic::SendState NamedStream::send_state() const {
    return host_.stack().services()->streams.send_state(stream_);
}

void NamedStream::close(TunnelReset code) {
    host_.touch();
    host_.stack().services()->streams.reset(stream_, static_cast<std::uint32_t>(code), host_.now());
}

}  // namespace grapevine::io

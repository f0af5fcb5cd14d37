#include "services/forward/tunnel_stream.hpp"

namespace grapevine::services::forward {

bool NamedStream::accept() {
    parts_.port.touch();
    return parts_.delivery.answer({stream_.value}, {}, parts_.view.now()) != delivery::Answered::late;
}

void NamedStream::refuse(std::string_view reason) {
    parts_.port.touch();
    Delivery& service = parts_.delivery;
    if (stream_.side == StreamSide::ours)
        service.cancel({stream_.value}, parts_.view.now());
    else
        service.answer({stream_.value}, {delivery::Disposition::refused, base::to_bytes(reason)}, parts_.view.now());
}

std::size_t NamedStream::write(base::ByteView data, node::Last last) {
    parts_.port.touch();
    return parts_.streams.write(stream_, data, last, parts_.view.now()).value_or(0);
}

void NamedStream::consume(std::size_t bytes) {
    parts_.port.touch();
    parts_.streams.consume(stream_, bytes, parts_.view.now());
}

quic::SendState NamedStream::send_state() const {
    return parts_.streams.send_state(stream_);
}

void NamedStream::close(TunnelReset code) {
    parts_.port.touch();
    parts_.streams.reset(stream_, static_cast<std::uint32_t>(code), parts_.view.now());
}

}  // namespace grapevine::services::forward

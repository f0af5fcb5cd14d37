#include "platform/net/byte_stream.hpp"

#include "platform/files/fd.hpp"

namespace grapevine::io {

using State = StreamStep::State;

StreamStep PlainStream::handshake() {
    return {State::done, 0, {}};
}

StreamStep PlainStream::read(std::span<std::uint8_t> out) {
    const Transfer got = receive_some(fd_, out);
    if (got.error != 0) return {State::failed, 0, errno_text(got.error)};
    return {got.would_block ? State::want_read : got.is_end() ? State::closed : State::done, got.bytes, {}};
}

StreamStep PlainStream::write(std::string_view data, More more) {
    const Transfer sent = send_some(fd_, base::as_bytes(data), more);
    if (sent.error != 0) return {State::failed, 0, errno_text(sent.error)};
    return {sent.would_block ? State::want_write : State::done, sent.bytes, {}};
}

}  // namespace grapevine::io

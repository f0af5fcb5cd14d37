#include "base/secret_box.hpp"

#include <span>

#include <sodium/crypto_secretbox.h>

namespace grapevine::base {

static_assert(kBoxOverhead == crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES);
static_assert(sizeof(BoxKey) == crypto_secretbox_KEYBYTES);

Bytes seal_box(ByteView message, const BoxKey& key, Rng& rng) {
    Bytes box(kBoxOverhead + message.size());
    rng.fill(std::span(box).first(crypto_secretbox_NONCEBYTES));
    crypto_secretbox_easy(box.data() + crypto_secretbox_NONCEBYTES, message.data(), message.size(), box.data(),
                          key.data());
    return box;
}

std::optional<Bytes> open_box(ByteView box, const BoxKey& key) {
    if (box.size() <= kBoxOverhead) return std::nullopt;
    Bytes message(box.size() - kBoxOverhead);
    const ByteView sealed = box.subspan(crypto_secretbox_NONCEBYTES);
    if (crypto_secretbox_open_easy(message.data(), sealed.data(), sealed.size(), box.data(), key.data()) != 0)
        return std::nullopt;
    return message;
}

}  // namespace grapevine::base

#include "base/wire/checksummed.hpp"

#include "base/hashes.hpp"

namespace grapevine::wire {

base::Bytes with_checksum(base::ByteView body) {
    Writer out(sizeof(std::uint64_t) + body.size());
    write_eight(out, base::checksum(body));
    out.raw(body);
    return out.take();
}

std::optional<base::ByteView> behind_checksum(base::ByteView bytes) {
    Reader in("checksum", bytes);
    const std::uint64_t sum = read_eight(in, "checksum");
    const base::ByteView body = in.raw("body", in.remaining());
    return in.ok() && sum == base::checksum(body) ? std::optional(body) : std::nullopt;
}

Reader checked_reader(std::string_view subject, base::ByteView bytes) {
    const auto body = behind_checksum(bytes);
    Reader in(subject, body.value_or(base::ByteView()));
    if (!body) in.fail("checksum", "is wrong");
    return in;
}

}  // namespace grapevine::wire

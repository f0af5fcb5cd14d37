#include "net/wire/path_probe.hpp"

#include <algorithm>

#include "base/hashes.hpp"
#include "base/wire/postcard.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint8_t kFirstByte = 0x30;
constexpr std::uint8_t kThroughRelay = 0x02;
using base::kMacBytes;
constexpr std::size_t kHeadBytes = 1 + sizeof(ProbeTag::bytes) + 8;
constexpr std::string_view kDialledContext = "grapevine path probe 1: by the side that dialled";
constexpr std::string_view kAcceptedContext = "grapevine path probe 1: by the side that accepted";
constexpr std::string_view kTagContext = "grapevine path probe 1: tag";

ProbeKey derive(std::string_view context, const PathSecret& secret) {
    ProbeKey key{base::blake3_derive_key(context, secret), {}};
    const base::Blake3Hash tag = base::blake3_derive_key(kTagContext, key.key);
    std::copy_n(tag.begin(), key.tag.bytes.size(), key.tag.bytes.begin());
    return key;
}

}  // namespace

ProbeKeys probe_keys(const PathSecret& secret, ProbeSide side) {
    ProbeKeys keys{derive(kDialledContext, secret), derive(kAcceptedContext, secret)};
    if (side == ProbeSide::accepted) std::swap(keys.ours, keys.theirs);
    return keys;
}

base::Bytes encode(const PathProbe& probe, const ProbeKey& key, std::size_t size) {
    Writer out(std::max(size, kProbeBytesMin));
    out.u8(static_cast<std::uint8_t>(kFirstByte | static_cast<std::uint8_t>(probe.kind)));
    out.raw(key.tag.bytes);
    write_eight(out, probe.nonce);
    if (probe.kind == ProbeKind::answer) {
        if (probe.seen_at)
            write(out, *probe.seen_at);
        else
            out.u8(kThroughRelay);
    } else {
        const std::size_t whole = std::clamp(size, kProbeBytesMin, kProbeBytesMax);
        while (out.size() + kMacBytes < whole)
            out.u8(0);
    }
    base::Bytes bytes = out.take();
    bytes.resize(bytes.size() + kMacBytes);
    base::write_mac(key.key, bytes);
    return bytes;
}

base::Bytes empty_path_probe() {
    return {kFirstByte};
}

std::optional<ProbeTag> tag_of(base::ByteView datagram) {
    if (datagram.size() < kHeadBytes + kMacBytes) return std::nullopt;
    ProbeTag tag;
    std::copy_n(datagram.begin() + 1, tag.bytes.size(), tag.bytes.begin());
    return tag;
}

base::Result<PathProbe> decode_path_probe(base::ByteView datagram, const ProbeKey& key) {
    if (datagram.size() < kHeadBytes + kMacBytes || datagram.size() > kProbeBytesMax)
        return base::invalid("path probe: a length of " + std::to_string(datagram.size()) + " bytes");
    if (!is_path_probe(datagram)) return base::invalid("path probe: a wrong first byte");
    const base::ByteView content = datagram.first(datagram.size() - kMacBytes);
    if (!base::has_mac(key.key, datagram)) return base::invalid("path probe: a wrong MAC");
    PathProbe probe;
    probe.kind = static_cast<ProbeKind>(content[0] & 1U);
    for (std::size_t i = 1 + sizeof(ProbeTag::bytes); i < kHeadBytes; ++i)
        probe.nonce = probe.nonce << 8U | content[i];
    if (probe.kind == ProbeKind::challenge) {
        // Prevents amplification: an answer must not be longer than its challenge.
        if (datagram.size() < kProbeBytesMin) return base::invalid("path probe: a challenge that is too short");
        return probe;
    }
    const base::ByteView rest = content.subspan(kHeadBytes);
    if (!rest.empty() && rest[0] == kThroughRelay) return probe;
    Reader in("path probe", rest);
    probe.seen_at = read_socket_addr(in);
    return in.finish(probe);
}

}  // namespace grapevine::wire

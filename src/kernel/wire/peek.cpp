#include "kernel/wire/peek.hpp"

#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

void read_accused(Reader& body, HeaderPeek& header) {
    header.accused = body.id<base::EndpointId>("accused");
    header.sequence = Sequence{body.u64("sequence")};
    const std::uint32_t phase = body.discriminant("phase", 2);
    header.phase = phase == 0 ? AccusationPhase::suspected : AccusationPhase::confirmed;
}

}  // namespace

std::optional<HeaderPeek> peek_header(base::ByteView envelope) {
    Reader in("signed message", envelope);
    HeaderPeek result;
    const std::uint8_t kind = in.u8("kind");
    result.signer = in.id<base::EndpointId>("signer");
    Reader body("signed message", in.bytes("body", kSignedMessageMax));
    if (!in.ok() || (kind != kDigestKind && kind != kAccusationKind)) return std::nullopt;
    if (body.u8("version") != kDigestVersion) return std::nullopt;
    const auto mesh = parse_name("mesh", base::as_text(body.bytes("mesh", kNameMax)));
    if (!mesh) return std::nullopt;
    result.mesh = *mesh;
    if (kind == kDigestKind) {
        body.bytes("type", kNameMax);
        result.sequence = Sequence{body.u64("sequence")};
        body.discriminant_or("presence", 2, 0);
        result.started_unix_ms = body.u64("start time");
    } else {
        read_accused(body, result);
    }
    return body.ok() ? std::optional(result) : std::nullopt;
}

}  // namespace grapevine::wire

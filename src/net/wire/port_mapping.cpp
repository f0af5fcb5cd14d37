#include "net/wire/port_mapping.hpp"

#include <algorithm>
#include <span>
#include <string_view>

#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint8_t kNatPmpVersion = 0;
constexpr std::uint8_t kPcpVersion = 2;
constexpr std::uint8_t kAnswerBit = 0x80;
constexpr std::uint8_t kUdpProtocol = 17;  // IANA's number, in PCP.
constexpr std::uint8_t kOpcodeAddress = 0, kOpcodeMapUdp = 1;
constexpr std::uint8_t kOpcodeAnnounce = 0, kOpcodeMap = 1;
constexpr std::array<std::uint8_t, 12> kMappedPrefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};  // ::ffff:a.b.c.d

// RFC 6886, section 3.5, and RFC 6887, section 7.4; each list begins with result 1.
constexpr std::array<std::string_view, 5> kNatPmpResults{"unsupported version", "not authorized", "network failure",
                                                         "out of resources", "unsupported opcode"};
constexpr std::array<std::string_view, 13> kPcpResults{"unsupported version",
                                                       "not authorized",
                                                       "malformed request",
                                                       "unsupported opcode",
                                                       "unsupported option",
                                                       "malformed option",
                                                       "network failure",
                                                       "no resources",
                                                       "unsupported protocol",
                                                       "quota exceeded",
                                                       "cannot provide that external port",
                                                       "address mismatch",
                                                       "too many remote peers"};

void put_big(Writer& out, std::uint64_t value, unsigned bytes) {
    for (unsigned i = bytes; i-- > 0;)
        out.u8(static_cast<std::uint8_t>(value >> (8 * i)));
}

template <typename Integer>
Integer get_big(Reader& in, std::string_view field) {
    return static_cast<Integer>(base::big_endian(in.raw(field, sizeof(Integer))));
}

void put_mapped_address(Writer& out, const Ipv4& address) {
    out.raw(kMappedPrefix);
    out.raw(address);
}

Ipv4 get_mapped_address(Reader& in, std::string_view field) {
    const auto prefix = in.array<12>(field);
    const auto address = in.array<4>(field);
    if (prefix != kMappedPrefix) in.fail(field, "is not IPv4");
    return address;
}

RouterAnswer read_nat_pmp_answer(Reader& in, std::uint8_t opcode) {
    const auto result = get_big<std::uint16_t>(in, "result");
    // An "unsupported version" answer has opcode 0, without kAnswerBit (RFC 6886, section 3.5).
    if (result != 0) return MappingRefusal{MappingProtocol::nat_pmp, result};
    const auto epoch = get_big<std::uint32_t>(in, "epoch");
    if (opcode == (kAnswerBit | kOpcodeAddress)) return NatPmpAddress{epoch, in.array<4>("external address")};
    if (opcode != (kAnswerBit | kOpcodeMapUdp))
        in.fail("opcode", "is neither an address response nor a mapping response");
    NatPmpMapping mapping{epoch};
    mapping.internal_port = get_big<std::uint16_t>(in, "internal port");
    mapping.external_port = get_big<std::uint16_t>(in, "external port");
    mapping.lifetime = get_big<std::uint32_t>(in, "lifetime");
    return mapping;
}

RouterAnswer read_pcp_mapping(Reader& in, std::uint32_t epoch, std::uint32_t lifetime) {
    PcpMapping mapping{epoch, lifetime};
    mapping.nonce = in.array<12>("nonce");
    if (in.u8("protocol") != kUdpProtocol) in.fail("protocol", "is not UDP");
    in.raw("reserved", 3);
    mapping.internal_port = get_big<std::uint16_t>(in, "internal port");
    mapping.external_port = get_big<std::uint16_t>(in, "external port");
    mapping.external = get_mapped_address(in, "external address");
    return mapping;
}

RouterAnswer read_pcp_answer(Reader& in, std::uint8_t version, std::uint8_t opcode) {
    if ((opcode & kAnswerBit) == 0) in.fail("opcode", "is that of a request");
    in.u8("reserved");
    const std::uint8_t result = in.u8("result");
    if (result != 0) return MappingRefusal{MappingProtocol::pcp, result};
    if (version != kPcpVersion) in.fail("version", "is neither 0 nor 2");
    const auto lifetime = get_big<std::uint32_t>(in, "lifetime");
    const auto epoch = get_big<std::uint32_t>(in, "epoch");
    in.raw("reserved", 12);
    if (opcode == (kAnswerBit | kOpcodeAnnounce)) return PcpAnnouncement{epoch};
    if (opcode != (kAnswerBit | kOpcodeMap)) in.fail("opcode", "is neither an address response nor a mapping response");
    return read_pcp_mapping(in, epoch, lifetime);
}

}  // namespace

std::string ipv4_text(const Ipv4& ip) {
    return std::to_string(ip[0]) + "." + std::to_string(ip[1]) + "." + std::to_string(ip[2]) + "." +
           std::to_string(ip[3]);
}

base::Result<RouterAnswer> decode_router_answer(base::ByteView bytes) {
    Reader in("answer of the router", bytes);
    if (bytes.size() > kRouterAnswerMax) in.fail("length", "is over 1100 bytes");
    const std::uint8_t version = in.u8("version");
    const std::uint8_t opcode = in.u8("opcode");
    const RouterAnswer answer =
        version == kNatPmpVersion ? read_nat_pmp_answer(in, opcode) : read_pcp_answer(in, version, opcode);
    return in.finish(answer);
}

bool is_unsupported_version(const MappingRefusal& refusal) {
    return refusal.result == 1;
}

std::string text(const MappingRefusal& refusal) {
    const std::span<const std::string_view> results = refusal.protocol == MappingProtocol::pcp
                                                          ? std::span<const std::string_view>(kPcpResults)
                                                          : std::span<const std::string_view>(kNatPmpResults);
    const std::size_t index = refusal.result - 1U;
    return index < results.size() ? std::string(results[index]) : "result " + std::to_string(refusal.result);
}

base::Bytes encode(const PcpRequest& request) {
    Writer out;
    out.u8(kPcpVersion);
    out.u8(kOpcodeMap);
    put_big(out, 0, 2);
    put_big(out, request.lifetime, 4);
    put_mapped_address(out, request.client);
    out.raw(request.nonce);
    out.u8(kUdpProtocol);
    put_big(out, 0, 3);
    put_big(out, request.internal_port, 2);
    put_big(out, request.external_port, 2);
    put_mapped_address(out, request.external);
    return out.take();
}

base::Bytes encode_nat_pmp_address_request() {
    return {kNatPmpVersion, kOpcodeAddress};
}

base::Bytes encode_nat_pmp_request(std::uint16_t internal_port, std::uint16_t external_port, std::uint32_t lifetime) {
    Writer out;
    out.u8(kNatPmpVersion);
    out.u8(kOpcodeMapUdp);
    put_big(out, 0, 2);
    put_big(out, internal_port, 2);
    put_big(out, external_port, 2);
    put_big(out, lifetime, 4);
    return out.take();
}

}  // namespace grapevine::wire

#pragma once

// The two protocols by which a host asks its router to forward a UDP port: NAT-PMP (RFC 6886) and its successor PCP
// (RFC 6887), of which only the opcode MAP is used. Integers are big-endian. Both speak to UDP port 5351 of the router,
// and the first byte says which protocol a message belongs to, so one function decodes every answer.
//
//   NAT-PMP: version 0 · opcode · ...
//     asks:    00 00                                                              which address has the router outside?
//              00 01 0000 internal:u16 external:u16 lifetime:u32                  forward a UDP port
//     answers: 00 80 result:u16 epoch:u32 address:4                               the address; also sent by itself
//              00 81 result:u16 epoch:u32 internal:u16 external:u16 lifetime:u32
//   PCP: version 2 · opcode · reserved:2 · lifetime:u32 · client address:16, then for MAP
//              nonce:12 protocol:u8 reserved:3 internal:u16 external:u16 external address:16
//     answers: 02 opcode|80 reserved:u8 result:u8 lifetime:u32 epoch:u32 reserved:12, then the same for MAP
//
// The epoch is the number of seconds for which the router has kept its table of mappings. Lifetimes are in seconds; 0
// deletes.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::uint16_t kRouterPort = 5351;        // Where routers are asked.
inline constexpr std::uint16_t kAnnouncementPort = 5350;  // Routers announce restarts to this port, at 224.0.0.1.
inline constexpr std::size_t kRouterAnswerMax = 1100;     // RFC 6887, section 7.

using Ipv4 = std::array<std::uint8_t, 4>;
std::string ipv4_text(const Ipv4& ip);
using MappingNonce = std::array<std::uint8_t, 12>;

enum class MappingProtocol : std::uint8_t { pcp, nat_pmp };

struct NatPmpAddress {
    std::uint32_t epoch = 0;
    Ipv4 external{};
    friend bool operator==(const NatPmpAddress&, const NatPmpAddress&) = default;
};

struct NatPmpMapping {
    std::uint32_t epoch = 0;
    std::uint16_t internal_port = 0;
    std::uint16_t external_port = 0;
    std::uint32_t lifetime = 0;
    friend bool operator==(const NatPmpMapping&, const NatPmpMapping&) = default;
};

struct PcpMapping {
    std::uint32_t epoch = 0;
    std::uint32_t lifetime = 0;
    MappingNonce nonce{};
    std::uint16_t internal_port = 0;
    std::uint16_t external_port = 0;
    Ipv4 external{};
    friend bool operator==(const PcpMapping&, const PcpMapping&) = default;
};

// Sent by a router that has lost its mappings.
struct PcpAnnouncement {
    std::uint32_t epoch = 0;
    friend bool operator==(const PcpAnnouncement&, const PcpAnnouncement&) = default;
};

struct MappingRefusal {
    MappingProtocol protocol = MappingProtocol::pcp;
    std::uint16_t result = 0;  // Not 0.
    friend bool operator==(const MappingRefusal&, const MappingRefusal&) = default;
};
// Whether the router refused because it speaks another version, or NAT-PMP instead of PCP or vice versa.
bool is_unsupported_version(const MappingRefusal& refusal);
// "not authorized", or "result 99".
std::string text(const MappingRefusal& refusal);

using RouterAnswer = std::variant<NatPmpAddress, NatPmpMapping, PcpMapping, PcpAnnouncement, MappingRefusal>;

// Fails for a truncated or overlong datagram, a request, a mapping other than UDP over IPv4, or an unexpected opcode.
base::Result<RouterAnswer> decode_router_answer(base::ByteView bytes);

struct PcpRequest {
    Ipv4 client{};  // Must be the datagram's source address, or the router refuses the request.
    std::uint32_t lifetime = 0;
    MappingNonce nonce{};  // Whoever knows it may change the mapping.
    std::uint16_t internal_port = 0;
    std::uint16_t external_port = 0;  // Preferred port, or 0 for any.
    Ipv4 external{};                  // Preferred address, or zeros for any.
};
base::Bytes encode(const PcpRequest& request);

base::Bytes encode_nat_pmp_address_request();
base::Bytes encode_nat_pmp_request(std::uint16_t internal_port, std::uint16_t external_port, std::uint32_t lifetime);

}  // namespace grapevine::wire

#pragma once

// DNS messages (RFC 1035), as far as finding nodes needs them: multicast DNS (RFC 6762), service discovery (RFC 6763),
// and the records inside pkarr's signed packets.
//
// Rules
//  1. Of the records, A, AAAA, PTR, SRV and TXT of class IN are kept. All others are checked for their length and
//     passed over, and so is the authority section.
//  2. Names are compared without case (RFC 4343), so they are kept in lower case.
//  3. Each compression pointer must point further back in the message than the previous one, and a name has at most
//     kDnsPointersMax of them. So decoding cannot loop.
//  4. The counts in the header are checked against the limits before a record is read.
//  5. Encoding compresses names, but not the target of an SRV record (RFC 2782).

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kDnsMessageMax = 9000;   // RFC 6762, section 17.
inline constexpr std::size_t kDnsNameBytesMax = 255;  // On the wire, uncompressed, with the root.
inline constexpr std::size_t kDnsLabelBytesMax = 63;  // Bytes of one part of a name.
inline constexpr std::size_t kDnsPointersMax = 16;    // In one name. Encoders use one.
inline constexpr std::size_t kDnsQuestionsMax = 32;   // More than any known program asks at once.
inline constexpr std::size_t kDnsRecordsMax = 256;  // Total over all sections. 9000 bytes could hold 900 tiny records.
inline constexpr std::size_t kDnsStringsMax = 64;   // Of one TXT record.
inline constexpr std::size_t kDnsStringBytesMax = 255;

enum class DnsType : std::uint16_t { a = 1, ptr = 12, txt = 16, aaaa = 28, srv = 33, any = 255 };

struct DnsName {
    std::vector<std::string> labels;

    // "a.example" or "a.example.". Errors: an empty or too long label, or a too long name.
    static base::Result<DnsName> parse(std::string_view text);
    // Returns `rest` with `label` prepended.
    static DnsName under(std::string_view label, const DnsName& rest);
    // Omits the trailing dot. Bytes that are not visible ASCII, and dots inside labels, are escaped as \xNN.
    [[nodiscard]] std::string text() const;
    // Whether this name is one label and then `parent`.
    [[nodiscard]] bool is_child_of(const DnsName& parent) const;
    friend auto operator<=>(const DnsName&, const DnsName&) = default;
};

struct DnsQuestion {
    DnsName name;
    DnsType type = DnsType::any;  // May be a value that has no name here.
    bool wants_unicast = false;   // Multicast DNS only: RFC 6762, section 5.4.
    friend bool operator==(const DnsQuestion&, const DnsQuestion&) = default;
};

struct DnsAddress {       // A or AAAA.
    base::SocketAddr ip;  // Without a port.
    friend bool operator==(const DnsAddress&, const DnsAddress&) = default;
};
struct DnsPointer {  // PTR.
    DnsName name;
    friend bool operator==(const DnsPointer&, const DnsPointer&) = default;
};
struct DnsService {  // SRV.
    std::uint16_t priority = 0;
    std::uint16_t weight = 0;
    std::uint16_t port = 0;
    DnsName target;
    friend bool operator==(const DnsService&, const DnsService&) = default;
};
struct DnsText {  // TXT.
    std::vector<std::string> strings;
    friend bool operator==(const DnsText&, const DnsText&) = default;
};
using DnsData = std::variant<DnsAddress, DnsPointer, DnsService, DnsText>;

struct DnsRecord {
    DnsName name;
    std::uint32_t ttl = 0;  // Seconds.
    DnsData data;
    bool flush_cache = false;  // Multicast DNS only: the record replaces all others of its name and type.
    friend bool operator==(const DnsRecord&, const DnsRecord&) = default;
};

enum class DnsKind : std::uint8_t { query, response };

struct DnsMessage {
    std::uint16_t id = 0;
    DnsKind kind = DnsKind::query;
    std::uint8_t response_code = 0;  // 0: no error. 3: there is no such name.
    std::vector<DnsQuestion> questions;
    std::vector<DnsRecord> answers;
    std::vector<DnsRecord> additionals;
    friend bool operator==(const DnsMessage&, const DnsMessage&) = default;
};

base::Result<DnsMessage> decode_dns(base::ByteView bytes);
// A response is marked as authoritative. The caller must not pass strings or names that are too long for DNS.
base::Bytes encode(const DnsMessage& message);

}  // namespace grapevine::wire

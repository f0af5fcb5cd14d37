#include "net/quic/extensions.hpp"

#include <algorithm>
#include <array>
#include <iterator>

namespace grapevine::quic {
namespace {

constexpr std::uint64_t kInitialMaxPathId = 0x3e;
constexpr std::uint64_t kAddressDiscovery = 0x9f81a176;
constexpr std::uint64_t kNatTraversal = 0x3d7f91120401;

constexpr std::array<std::uint8_t, 13> kNatTraversalParameters{
    0x3e, 1,    0,                                                          // initial_max_path_id: 0
    0xc0, 0x00, 0x3d, 0x7f, 0x91, 0x12, 0x04, 0x01, 1, kPeerAddressesMax};  // n0's NAT traversal
constexpr std::array<std::uint8_t, 10> kAddressDiscoveryParameters{0xc0, 0x00, 0x00, 0x00, 0x9f,
                                                                   0x81, 0xa1, 0x76, 1,    1};  // Receive only.
constexpr std::array<std::uint8_t, 10> kAddressReportParameters{0xc0, 0x00, 0x00, 0x00, 0x9f,
                                                                0x81, 0xa1, 0x76, 1,    0};  // Send only.

enum Frame : std::uint64_t {
    kPadding = 0x00,
    kPing = 0x01,
    kAck = 0x02,
    kAckEcn = 0x03,
    kResetStream = 0x04,
    kStopSending = 0x05,
    kCrypto = 0x06,
    kNewToken = 0x07,
    kStream = 0x08,
    kStreamLast = 0x0f,
    kMaxData = 0x10,
    kMaxStreamData = 0x11,
    kMaxStreamsBidi = 0x12,
    kMaxStreamsUni = 0x13,
    kDataBlocked = 0x14,
    kStreamDataBlocked = 0x15,
    kStreamsBlockedBidi = 0x16,
    kStreamsBlockedUni = 0x17,
    kNewConnectionId = 0x18,
    kRetireConnectionId = 0x19,
    kPathChallenge = 0x1a,
    kPathResponse = 0x1b,
    kConnectionClose = 0x1c,
    kApplicationClose = 0x1d,
    kHandshakeDone = 0x1e,
    kDatagram = 0x30,
    kDatagramWithLength = 0x31,
    kPathAck = 0x3e,
    kPathAckEcn = 0x3f,
    kPathAbandon = 0x3e75,
    kPathStatusBackup = 0x3e76,
    kPathStatusAvailable = 0x3e77,
    kPathNewConnectionId = 0x3e78,
    kPathRetireConnectionId = 0x3e79,
    kMaxPathId = 0x3e7a,
    kPathsBlocked = 0x3e7b,
    kPathCidsBlocked = 0x3e7c,
    kAddIpv4Address = 0x3d7f90,
    kAddIpv6Address = 0x3d7f91,
    kReachOutIpv4 = 0x3d7f92,
    kReachOutIpv6 = 0x3d7f93,
    kRemoveAddress = 0x3d7f94,
    kObservedIpv4 = 0x9f81a6,
    kObservedIpv6 = 0x9f81a7,
};

constexpr std::uint64_t kStreamHasLength = 0x02;
constexpr std::uint64_t kStreamHasOffset = 0x04;
constexpr std::size_t kResetTokenBytes = 16;
constexpr std::size_t kPathDataBytes = 8;

// After one read runs past the end, all later reads fail too.
class FrameReader {
public:
    explicit FrameReader(base::ByteView all) : all_(all) {}

    std::uint64_t number() {
        const base::ByteView first = take(1);
        if (first.empty()) return 0;
        std::uint64_t value = first[0] & 0x3fU;
        for (const std::uint8_t byte : take((std::size_t{1} << (first[0] >> 6U)) - 1))
            value = value << 8U | byte;
        return value;
    }
    void skip_numbers(int count) {
        for (int i = 0; i < count; ++i)
            static_cast<void>(number());
    }
    void skip_bytes(std::uint64_t bytes) { static_cast<void>(take(bytes)); }
    void skip_rest() { at_ = all_.size(); }
    base::ByteView take(std::uint64_t bytes) {
        good_ = good_ && bytes <= all_.size() - at_;
        if (!good_) return {};
        const base::ByteView taken = all_.subspan(at_, static_cast<std::size_t>(bytes));
        at_ += taken.size();
        return taken;
    }
    base::SocketAddr address(base::IpFamily family) {
        base::SocketAddr address;
        address.family = family;
        const base::ByteView ip = take(family == base::IpFamily::v4 ? 4 : 16);
        std::copy(ip.begin(), ip.end(), address.ip.begin());
        address.port = static_cast<std::uint16_t>(base::big_endian(take(2)));
        return address;
    }
    [[nodiscard]] std::size_t at() const { return at_; }
    [[nodiscard]] bool good() const { return good_; }
    [[nodiscard]] bool at_end() const { return at_ == all_.size(); }

private:
    base::ByteView all_;
    std::size_t at_ = 0;
    bool good_ = true;
};

void skip_ack(FrameReader& in, std::uint64_t type) {
    in.skip_numbers(2);
    const std::uint64_t ranges = in.number();
    in.skip_numbers(1);
    for (std::uint64_t i = 0; i < ranges && in.good(); ++i)
        in.skip_numbers(2);
    if (type == kAckEcn) in.skip_numbers(3);
}

void skip_stream(FrameReader& in, std::uint64_t type) {
    in.skip_numbers((type & kStreamHasOffset) != 0 ? 2 : 1);
    (type & kStreamHasLength) != 0 ? in.skip_bytes(in.number()) : in.skip_rest();
}

void skip_new_connection_id(FrameReader& in) {
    in.skip_numbers(2);
    const base::ByteView length = in.take(1);
    if (!length.empty()) in.skip_bytes(length[0] + kResetTokenBytes);
}

// Skips the body of an RFC 9000 or RFC 9221 frame. Returns false for any other type.
bool skip_known(FrameReader& in, std::uint64_t type) {
    if (type >= kStream && type <= kStreamLast) {
        skip_stream(in, type);
        return true;
    }
    switch (type) {
        case kPadding:
        case kPing:
        case kHandshakeDone: break;
        case kAck:
        case kAckEcn: skip_ack(in, type); break;
        case kResetStream: in.skip_numbers(3); break;
        case kCrypto: in.skip_numbers(1); [[fallthrough]];
        case kNewToken:
        case kDatagramWithLength: in.skip_bytes(in.number()); break;
        case kStopSending:
        case kMaxStreamData:
        case kStreamDataBlocked: in.skip_numbers(2); break;
        case kMaxData:
        case kMaxStreamsBidi:
        case kMaxStreamsUni:
        case kDataBlocked:
        case kStreamsBlockedBidi:
        case kStreamsBlockedUni:
        case kRetireConnectionId: in.skip_numbers(1); break;
        case kNewConnectionId: skip_new_connection_id(in); break;
        case kPathChallenge:
        case kPathResponse: in.skip_bytes(kPathDataBytes); break;
        case kConnectionClose: in.skip_numbers(1); [[fallthrough]];
        case kApplicationClose:
            in.skip_numbers(1);
            in.skip_bytes(in.number());
            break;
        case kDatagram: in.skip_rest(); break;
        default: return false;
    }
    return true;
}

// Returns the plain QUIC frame type for a multipath frame of path 0, or nullopt for other types.
std::optional<std::uint8_t> plain_form(std::uint64_t type) {
    switch (type) {
        case kPathAck: return static_cast<std::uint8_t>(kAck);
        case kPathAckEcn: return static_cast<std::uint8_t>(kAckEcn);
        case kPathNewConnectionId: return static_cast<std::uint8_t>(kNewConnectionId);
        case kPathRetireConnectionId: return static_cast<std::uint8_t>(kRetireConnectionId);
        default: return std::nullopt;
    }
}

base::IpFamily family_of(std::uint64_t type) {
    return type == kAddIpv4Address || type == kObservedIpv4 ? base::IpFamily::v4 : base::IpFamily::v6;
}

// Consumes the body of an extension frame that ngtcp2 does not need. Returns false for any other type.
bool take_extension(FrameReader& in, std::uint64_t type, ExtensionNews& news) {
    switch (type) {
        case kPathAbandon:
        case kPathStatusBackup:
        case kPathStatusAvailable:
        case kPathCidsBlocked: in.skip_numbers(2); break;
        case kMaxPathId:
        case kPathsBlocked: in.skip_numbers(1); break;
        case kAddIpv4Address:
        case kAddIpv6Address: {
            const std::uint64_t sequence = in.number();
            const base::SocketAddr address = in.address(family_of(type));
            if (in.good()) news.added.push_back({sequence, address});
            break;
        }
        case kRemoveAddress: {
            const std::uint64_t sequence = in.number();
            if (in.good()) news.removed.push_back(sequence);
            break;
        }
        case kObservedIpv4:
        case kObservedIpv6: {
            in.skip_numbers(1);
            const base::SocketAddr address = in.address(family_of(type));
            if (in.good()) news.observed = address;
            break;
        }
        default: return false;
    }
    return true;
}

void put(base::Bytes& out, std::uint64_t value) {
    const unsigned form = value < 1U << 6U ? 0 : value < 1U << 14U ? 1 : value < 1U << 30U ? 2 : 3;
    const unsigned bytes = 1U << form;
    base::append_big_endian(out, value, bytes);
    out[out.size() - bytes] |= static_cast<std::uint8_t>(form << 6U);
}

void put(base::Bytes& out, const base::SocketAddr& address) {
    out.insert(out.end(), address.ip.begin(), address.ip.begin() + (address.family == base::IpFamily::v4 ? 4 : 16));
    base::append_big_endian(out, address.port, 2);
}

}  // namespace

base::ByteView extension_parameters(OfferedExtensions extensions) {
    if (extensions == OfferedExtensions::nat_traversal) return kNatTraversalParameters;
    if (extensions == OfferedExtensions::address_reports) return kAddressReportParameters;
    return kAddressDiscoveryParameters;
}

bool asks_for_address(base::ByteView parameters) {
    FrameReader in(parameters);
    while (in.good() && !in.at_end()) {
        const std::uint64_t id = in.number();
        const base::ByteView value = in.take(in.number());
        if (id != kAddressDiscovery) continue;
        const std::uint64_t role = FrameReader(value).number();
        return role == 1 || role == 2;  // 1: receives reports. 2: receives and sends them.
    }
    return false;
}

bool allows_nat_traversal(base::ByteView parameters) {
    FrameReader in(parameters);
    bool has_multipath = false;
    bool has_traversal = false;
    while (in.good() && !in.at_end()) {
        const std::uint64_t id = in.number();
        in.skip_bytes(in.number());
        has_multipath = has_multipath || id == kInitialMaxPathId;
        has_traversal = has_traversal || id == kNatTraversal;
    }
    return in.good() && has_multipath && has_traversal;
}

void translate_frames(std::span<std::uint8_t> packet, ExtensionNews& news) {
    FrameReader in(packet);
    while (in.good() && !in.at_end()) {
        const std::size_t start = in.at();
        const std::uint64_t type = in.number();
        if (const auto plain = plain_form(type)) {
            const std::uint64_t path = in.number();
            if (!in.good() || path != 0) return;
            const std::size_t content = in.at();
            static_cast<void>(skip_known(in, *plain));
            std::fill(packet.begin() + static_cast<std::ptrdiff_t>(start),
                      packet.begin() + static_cast<std::ptrdiff_t>(content), std::uint8_t{kPadding});
            packet[content - 1] = *plain;
        } else if (take_extension(in, type, news)) {
            if (!in.good()) return;
            std::fill(packet.begin() + static_cast<std::ptrdiff_t>(start),
                      packet.begin() + static_cast<std::ptrdiff_t>(in.at()), std::uint8_t{kPadding});
            packet[start] = kPing;
        } else if (!skip_known(in, type)) {
            return;
        }
    }
}

base::Bytes reach_out_frames(std::uint64_t round, std::span<const base::SocketAddr> addresses) {
    base::Bytes out;
    for (const base::SocketAddr& address : addresses.first(std::min(addresses.size(), kReachOutAddressesMax))) {
        const bool is_v4 = address.family == base::IpFamily::v4;
        put(out, is_v4 ? kReachOutIpv4 : kReachOutIpv6);
        put(out, round);
        put(out, address);
    }
    return out;
}

base::Bytes observed_address_frame(const base::SocketAddr& address) {
    base::Bytes out;
    put(out, address.family == base::IpFamily::v4 ? kObservedIpv4 : kObservedIpv6);
    put(out, 0);  // Its sequence number.
    put(out, address);
    return out;
}

bool unwrap_frames(std::span<std::uint8_t> packet, base::ByteView frames) {
    base::Bytes whole{static_cast<std::uint8_t>(kDatagramWithLength)};
    put(whole, frames.size());
    const std::size_t head = whole.size();
    whole.insert(whole.end(), frames.begin(), frames.end());
    const auto found = std::find_end(packet.begin(), packet.end(), whole.begin(), whole.end());
    if (frames.empty() || found == packet.end()) return false;
    std::fill_n(found, head, std::uint8_t{kPadding});
    return true;
}

}  // namespace grapevine::quic

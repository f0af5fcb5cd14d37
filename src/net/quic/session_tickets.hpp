#pragma once

// TLS session tickets for 0-RTT (RFC 8446 section 4.2.10, RFC 9001 section 4.6): the client's cache, and the server's
// record of those that it has issued.
//
// - A session ticket is used once. The server forgets it at its first use, so a process never accepts the same early
//   data twice (RFC 8446 section 8.1).
// - It belongs to one peer and one ALPN. A ClientHello with another ALPN, several ALPNs or several session tickets may
//   resume the session, but its early data is rejected.
// - Both stores are in memory, and do not survive a restart.
// - The bounds are iroh's: a client keeps 8 for each of 32 peers, and a server 256. The oldest is dropped first.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kTicketPeersMax = 32;
inline constexpr std::size_t kTicketsPerPeerMax = 8;
inline constexpr std::size_t kTicketsIssuedMax = 256;
inline constexpr std::size_t kTicketsPerConnection = 2;  // Given to each client; as iroh.
// Size limit of a saved GnuTLS session. Ours have about 0.6 KiB, but the peer chooses a ticket's size.
inline constexpr std::size_t kSessionBytesMax = 4096;

// What a client needs to send early data.
struct SessionTicket {
    std::string alpn;
    base::Bytes session;     // GnuTLS's session data.
    base::Bytes parameters;  // The server's transport parameters, which early data must respect (RFC 9000, 7.4.1).
};

// The number of tickets that were evicted or refused.
using Dropped = std::size_t;

class RememberedTickets {
public:
    [[nodiscard]] Dropped put(const base::EndpointId& peer, SessionTicket ticket);
    // Removes and returns the newest ticket for this peer and ALPN.
    [[nodiscard]] std::optional<SessionTicket> take(const base::EndpointId& peer, std::string_view alpn);
    [[nodiscard]] std::size_t size() const;

private:
    struct Peer {
        base::EndpointId id;
        std::deque<SessionTicket> tickets;  // Oldest first.
    };
    std::deque<Peer> peers_;  // Least recently updated first.
};

class IssuedTickets {
public:
    [[nodiscard]] Dropped issue(base::ByteView ticket, std::string_view alpn);
    // Uses up a ticket and returns the ALPN for which it was issued, or nullopt if it is unknown or already used.
    [[nodiscard]] std::optional<std::string> redeem(base::ByteView ticket);
    [[nodiscard]] std::size_t size() const { return issued_.size(); }

private:
    using Digest = std::array<std::uint8_t, 32>;  // SHA-256 of a ticket, which may be long.
    struct Issued {
        Digest digest;
        std::string alpn;
    };
    static Digest digest_of(base::ByteView ticket);
    std::deque<Issued> issued_;  // Oldest first.
};

// The parts of a ClientHello that matter for resumption.
struct ResumptionOffer {
    base::Bytes ticket;
    std::string alpn;
};

// `hello` is the message without its 4-byte header. Returns nullopt unless it offers exactly one ticket and one ALPN.
std::optional<ResumptionOffer> parse_offer(base::ByteView hello);
// The ticket in a NewSessionTicket message (RFC 8446 section 4.6.1), without its header; empty if malformed.
base::ByteView ticket_of(base::ByteView message);

}  // namespace grapevine::quic

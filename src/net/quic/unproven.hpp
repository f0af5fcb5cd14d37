#pragma once

// Limits the cost of incoming connections whose peers have not yet proven that they belong here. The numbers are in
// base/strangers.hpp.
//
// Rules
//  1. A connection is *unproven* during its handshake. With Config::awaits_proof it stays so until the owner accepts
//     it.
//  2. If all slots for handshakes are taken, the oldest handshake of the source with the most is evicted. A source that
//     has as many itself can displace only a stalled one. Otherwise many honest clients on one host would evict each
//     other for ever.
//  3. If too many are unproven after their handshake, the oldest of the source with the most is evicted. None lasts
//     longer than kProofWithin, or may send more than kWindowBytes that were not consumed.
//  4. A host pays a deposit for each connection, which is refunded with the proof. A host without budget is ignored. It
//     pays only after its address is validated, so that nobody can spend another host's budget.
//  5. Before that, handshakes are paid from one shared budget. When it is used up, clients must answer a Retry.

#include <map>
#include <optional>

#include "base/strangers.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::quic {

// A handshake this old (three retransmissions) may be evicted.
inline constexpr base::Duration kHandshakeStalled = std::chrono::seconds(2);

// Whether the client is known to receive at the address from which it came (RFC 9000 section 8.1).
enum class Validated : std::uint8_t { no, yes };

class Unproven {
public:
    [[nodiscard]] std::size_t handshakes() const { return handshakes_.size(); }
    [[nodiscard]] bool can_pay(const base::SocketAddr& source, base::TimePoint now) const;
    [[nodiscard]] bool takes_unvalidated(base::TimePoint now) const;
    // Returns the handshake to evict for `newcomer`, or nullopt if none may be. Requires at least one handshake.
    [[nodiscard]] std::optional<ConnectionRef> handshake_to_go(const base::SocketAddr& newcomer,
                                                               base::TimePoint now) const;
    // Returns an unproven connection to close, if there are too many or one is too old.
    [[nodiscard]] std::optional<ConnectionRef> connection_to_go(base::TimePoint now) const;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    void on_accepted(ConnectionRef connection, const base::SocketAddr& source, Validated validated,
                     base::TimePoint now);
    void on_established(ConnectionRef connection, Validated validated, base::TimePoint now);
    // Returns false if the connection was not unproven. With early data, this may precede the end of the handshake.
    bool on_proven(ConnectionRef connection, Proof proof);
    void on_closed(ConnectionRef connection);
    // Charges the host an extra deposit, which is not refunded.
    void penalize(const base::SocketAddr& source, base::TimePoint now);

private:
    struct Entry {
        base::SocketAddr source;
        bool has_paid = false;
        bool is_established = false;
        std::optional<Proof> proof{};
    };
    void release(ConnectionRef connection);

    std::map<ConnectionRef, Entry> entries_;
    base::FairShare<ConnectionRef> handshakes_, established_;
    base::SourceBudget deposits_{base::strangers::kDeposits};
    base::TokenBucket unvalidated_;
};

}  // namespace grapevine::quic

#pragma once

// Incoming connections that have proven nothing yet: what they may cost, how long they may last, and which one makes
// room. The numbers are in base/strangers.hpp.
//
// Rules
//  1. A connection is unproven during its handshake, and with Config::awaits_proof until its owner says otherwise.
//  2. If all places for handshakes are taken, the oldest of the source that holds the most makes room. A source that
//     holds as many itself gets a place only from a handshake that has stalled: else a crowd of honest clients of one
//     host would push each other out for ever.
//  3. After the handshake, the oldest of the source that holds the most always makes room, and none lasts longer than
//     kProofWithin. Its peer may send no more than kWindowBytes that were not consumed.
//  4. A host pays a deposit for each connection, and gets it back with the proof. A host that has nothing left is not
//     answered. It pays only once it is known to receive at its address, so that nobody can spend another's budget.
//  5. Until then, handshakes are paid from one budget for all. If that is used up, clients must answer a Retry first.

#include <map>
#include <optional>

#include "base/strangers.hpp"
#include "quic/quic_types.hpp"

namespace grapevine::quic {

inline constexpr base::Duration kHandshakeStalled = std::chrono::seconds(2);  // After three repetitions.

// Whether the client is known to receive at the address from which it came (RFC 9000 section 8.1).
enum class Validated : std::uint8_t { no, yes };

class Unproven {
public:
    [[nodiscard]] std::size_t handshakes() const { return handshakes_.size(); }
    [[nodiscard]] bool can_pay(const base::SocketAddr& source, base::TimePoint now) const;
    [[nodiscard]] bool takes_unvalidated(base::TimePoint now) const;
    // There is a handshake. Absent: none makes room.
    [[nodiscard]] std::optional<ConnectionRef> handshake_to_go(const base::SocketAddr& newcomer,
                                                               base::TimePoint now) const;
    // One that is too many, or too old.
    [[nodiscard]] std::optional<ConnectionRef> connection_to_go(base::TimePoint now) const;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    void on_accepted(ConnectionRef connection, const base::SocketAddr& source, Validated validated,
                     base::TimePoint now);
    void on_established(ConnectionRef connection, Validated validated, base::TimePoint now);
    // With early data, the proof may come before the handshake is complete. False: it was not unproven.
    bool on_proven(ConnectionRef connection, Proof proof);
    void on_closed(ConnectionRef connection);
    // The host pays another deposit, which it does not get back.
    void fine(const base::SocketAddr& source, base::TimePoint now);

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

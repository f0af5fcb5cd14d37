#pragma once

// Finds the connection of a packet, by its destination connection id or else by its stateless reset token.
//
// - It uses ordered maps, because clients choose the first connection id and could provoke hash collisions.
// - A small cache of recently found ids avoids most searches. A connection has five ids, but uses only one.
// - Each connection has at most kCidsPerConnection entries of each kind.

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <ngtcp2/ngtcp2.h>

#include "base/bounded.hpp"
#include "base/bytes.hpp"
#include "net/quic/quic_types.hpp"
#include "net/quic/secrets.hpp"

namespace grapevine::quic {

// Limit on a connection's ids. ngtcp2 issues at most eight at a time and keeps retired ones for three PTO. The client's
// initial destination id adds one.
inline constexpr std::size_t kCidsPerConnection = 32;

struct Cid {
    std::uint8_t length = 0;
    std::array<std::uint8_t, NGTCP2_MAX_CIDLEN> bytes{};
    Cid() = default;
    explicit Cid(const ngtcp2_cid& cid) : Cid(base::ByteView(cid.data, cid.datalen)) {}
    explicit Cid(base::ByteView view);  // At most 20 bytes; what is longer is cut.
    friend bool operator==(const Cid&, const Cid&) = default;
    // Compares the first eight bytes first. They nearly always decide, and every packet needs a lookup.
    friend bool operator<(const Cid& a, const Cid& b) {
        const std::uint64_t left = base::first_word(a.bytes), right = base::first_word(b.bytes);
        if (left != right) return left < right;
        return a.length != b.length ? a.length < b.length : std::memcmp(&a.bytes, &b.bytes, sizeof a.bytes) < 0;
    }
};

// One connection's entries, to be removed when it ends.
struct CidOwner {
    std::vector<Cid> cids;
    std::vector<ResetToken> tokens;  // Digests (Secrets::token_digest) of the peer's reset tokens in use.
};

class CidTable {
public:
    // Returns `no` if the id belongs to another connection or the owner is full.
    base::Admitted add(CidOwner& owner, const Cid& cid, ConnectionRef connection);
    void remove(CidOwner& owner, const Cid& cid);
    base::Admitted add_token(CidOwner& owner, const ResetToken& digest, ConnectionRef connection);
    void remove_token(CidOwner& owner, const ResetToken& digest);
    void remove_all(CidOwner& owner);

    [[nodiscard]] std::optional<ConnectionRef> find(const Cid& cid) const;
    [[nodiscard]] std::optional<ConnectionRef> find_token(const ResetToken& digest) const;
    [[nodiscard]] std::size_t size() const { return cids_.size(); }
    [[nodiscard]] bool has_tokens() const { return !tokens_.empty(); }

private:
    struct Recent {
        std::uint64_t word = 0;      // A complete eight-byte id.
        ConnectionRef connection{};  // Zero: none.
    };
    void forget(const Cid& cid);

    mutable std::array<Recent, 32> recent_{};  // Indexed by the id's last bits.
    std::map<Cid, ConnectionRef> cids_;
    std::map<ResetToken, ConnectionRef> tokens_;
};

}  // namespace grapevine::quic

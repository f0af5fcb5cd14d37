#pragma once

// The invitations that one issuer has made (services/admission/wire/join_token.hpp), and how often each was used. Only
// this issuer redeems them, so a token never exceeds its number of uses, even during a partition.
//
// An invitation is forgotten when it expires. There are at most kInvitationsMax.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "services/admission/wire/join_token.hpp"
#include "services/admission/wire/rights.hpp"

namespace grapevine::admission {

inline constexpr std::size_t kInvitationsMax = 4096;
inline constexpr std::uint32_t kInvitationUsesMax = 1'000'000;
inline constexpr std::size_t kRedeemersKept = 64;

enum class Lifetime : std::uint8_t { lasting, ephemeral };

// The operator's settings for an invitation.
struct InvitationTerms {
    std::string type;
    std::vector<wire::TopicGrant> topics{};
    std::uint64_t life_s = 3600;
    std::uint32_t uses = 1;
    Lifetime lifetime = Lifetime::lasting;
    std::string host{};         // The node's host name. If empty, the node proposes one.
    bool makes_issuer = false;  // The node also gets an issuer's certificate.
    wire::Control control = wire::Control::none;
    std::optional<base::EndpointId> asked_by{};  // The manager that had it made. The token ends with that grant.
    bool is_leaf = false;                        // It admits leaves only.
    [[nodiscard]] wire::Rights rights() const { return {{type}, topics, control}; }
    friend bool operator==(const InvitationTerms&, const InvitationTerms&) = default;
};

struct InvitationState {
    InvitationTerms terms;
    std::uint64_t made_unix_ms = 0;
    std::uint32_t used = 0;
    bool is_withdrawn = false;
    // The last kRedeemersKept nodes that used it, and when, so that a node whose answer was lost can ask again.
    std::vector<std::pair<base::EndpointId, std::uint64_t>> redeemers{};
    [[nodiscard]] std::uint64_t expires_unix_s() const { return made_unix_ms / 1000 + terms.life_s; }
    friend bool operator==(const InvitationState&, const InvitationState&) = default;
};

// Keyed by the invitation's public key.
using Invitations = std::map<base::EndpointId, InvitationState>;

// Encodes for saving. In postcard, after a checksum: version u8 · list of (key, rights, life u64, uses u32, ephemeral
// bool, host name, issuer bool, made u64, used u32, withdrawn bool, list of (node, time u64), Option of the manager).
base::Bytes encode_invitations(const Invitations& invitations);
base::Result<Invitations> decode_invitations(base::ByteView bytes);

}  // namespace grapevine::admission

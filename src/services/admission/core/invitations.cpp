#include "services/admission/core/invitations.hpp"

#include "base/wire/checksummed.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::admission {

namespace {

constexpr std::uint8_t kInvitationsVersion = 1;
constexpr std::uint8_t kIssuerRole = 1, kLeafRole = 2;

InvitationState read_invitation_state(wire::Reader& in) {
    wire::Rights rights = wire::read_rights(in);
    if (rights.types.size() != 1 || !wire::check(rights)) in.fail("rights", "must be one type, and grants");
    if (!in.ok()) return {};
    InvitationTerms terms{rights.types.front(), std::move(rights.topics), in.u32("life"), in.u32("uses")};
    terms.lifetime = static_cast<Lifetime>(in.boolean("ephemeral"));
    terms.host = base::to_text(in.bytes("host name", wire::kNameMax));
    const std::uint32_t role = in.discriminant("role", 3);
    terms.makes_issuer = role == kIssuerRole;
    terms.is_leaf = role == kLeafRole;
    terms.control = rights.control;
    InvitationState state{std::move(terms), in.u64("made"), in.u32("used"), in.boolean("withdrawn")};
    state.redeemers.resize(in.count("redeemers", kRedeemersKept));
    for (auto& [node, unix_ms] : state.redeemers) {
        node = in.id<base::EndpointId>("redeemer");
        unix_ms = in.u64("redeemed");
    }
    if (in.boolean("has manager")) state.terms.asked_by = in.id<base::EndpointId>("manager");
    return state;
}

}  // namespace

base::Bytes encode_invitations(const Invitations& invitations) {
    wire::Writer out;
    out.u8(kInvitationsVersion);
    out.varint(invitations.size());
    for (const auto& [key, state] : invitations) {
        out.raw(key.view());
        wire::write(out, state.terms.rights());
        out.varint(state.terms.life_s);
        out.varint(state.terms.uses);
        out.u8(static_cast<std::uint8_t>(state.terms.lifetime));
        out.text(state.terms.host);
        out.u8(state.terms.makes_issuer ? kIssuerRole : state.terms.is_leaf ? kLeafRole : 0);
        out.varint(state.made_unix_ms);
        out.varint(state.used);
        out.boolean(state.is_withdrawn);
        out.varint(state.redeemers.size());
        for (const auto& [node, unix_ms] : state.redeemers) {
            out.raw(node.view());
            out.varint(unix_ms);
        }
        out.boolean(state.terms.asked_by.has_value());
        if (state.terms.asked_by) out.raw(state.terms.asked_by->view());
    }
    return wire::with_checksum(out.take());
}

base::Result<Invitations> decode_invitations(base::ByteView bytes) {
    wire::Reader in = wire::checked_reader("invitations", bytes);
    if (in.u8("version") != kInvitationsVersion) in.fail("version", "is unknown");
    Invitations invitations;
    for (std::size_t left = in.count("invitations", kInvitationsMax); left > 0 && in.ok(); --left) {
        const auto key = in.id<base::EndpointId>("key");
        invitations[key] = read_invitation_state(in);
    }
    return in.finish(std::move(invitations));
}

}  // namespace grapevine::admission

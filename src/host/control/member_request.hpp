#pragma once

// The requests of the control socket that manage a closed mesh (docs/reference/control-socket.md).

#include <optional>
#include <string>
#include <variant>

#include "host/control/request_reader.hpp"
#include "services/admission/core/invitations.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::io {

struct ListMembers {
    std::string name;          // Selects one member. Empty: all.
    bool with_signed = false;  // Also their tickets, and the records.
};
struct Invite {
    admission::InvitationTerms terms;
    bool has_all_topics = false;  // All topics that the issuer may grant.
};
struct Withdraw {
    std::string token;  // A prefix of the token's id.
};
struct RemoveMember {
    std::string name;
};
struct Delegate {
    wire::SignedCertificate certificate;
};
struct GiveRecord {
    base::Bytes envelope;
};
struct MemberRequest {
    std::variant<ListMembers, Invite, Withdraw, RemoveMember, Delegate, GiveRecord, wire::Peering> what;
};

MemberRequest decode_members_request(RequestReader& in);
MemberRequest decode_invite(RequestReader& in);
MemberRequest decode_withdraw(RequestReader& in);
MemberRequest decode_remove(RequestReader& in);
MemberRequest decode_delegate(RequestReader& in);
MemberRequest decode_mesh_record(RequestReader& in);
MemberRequest decode_peer(RequestReader& in);

// A *card* is what another mesh needs to know of this one: "MESH:AUTHORITY", and ":" and the ticket of each gateway.
std::string card_text(const wire::Peering& peering);
base::Result<wire::Peering> parse_card(std::string_view text);

}  // namespace grapevine::io

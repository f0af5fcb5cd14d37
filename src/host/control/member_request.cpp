#include "host/control/member_request.hpp"

#include "base/encoding.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kMemberNameMax = 256;

std::vector<wire::TopicGrant> decode_topic_grants(RequestReader& in) {
    std::vector<wire::TopicGrant> topics;
    for (const wire::TopicRight right : wire::kTopicRights)
        for (std::string& pattern : in.texts(wire::name(right)))
            topics.push_back({right, std::move(pattern)});
    return topics;
}

}  // namespace

MemberRequest decode_members_request(RequestReader& in) {
    return {ListMembers{in.has("name") ? in.text("name", kMemberNameMax) : "", in.flag("signed")}};
}

MemberRequest decode_invite(RequestReader& in) {
    Invite invite{{in.take("", wire::parse_name("type", in.text("type"))), decode_topic_grants(in)}};
    admission::InvitationTerms& terms = invite.terms;
    terms.life_s = in.number("for_s", {1, wire::kIssuerPeriodMaxS}, terms.life_s);
    terms.uses = static_cast<std::uint32_t>(in.number("uses", {1, admission::kInvitationUsesMax}, terms.uses));
    if (in.flag("ephemeral")) terms.lifetime = wire::Lifetime::ephemeral;
    const bool has_none = in.flag("no_topics");
    if (has_none && !terms.topics.empty()) in.refuse("no topics: does not go with publish, subscribe or keep");
    invite.has_all_topics = !has_none && terms.topics.empty();
    return {std::move(invite)};
}

MemberRequest decode_withdraw(RequestReader& in) {
    return {Withdraw{in.text("id", 2 * base::kIdBytes)}};
}

MemberRequest decode_remove(RequestReader& in) {
    return {RemoveMember{in.text("name", kMemberNameMax)}};
}

MemberRequest decode_delegate(RequestReader& in) {
    return {Delegate{in.take("", wire::parse_certificate_text(in.code("certificate")))}};
}

MemberRequest decode_mesh_record(RequestReader& in) {
    return {GiveRecord{in.take("request: 'record_base64': ", base::base64_decode(in.code("record_base64")))}};
}

MemberRequest decode_peer(RequestReader& in) {
    wire::Peering peering;
    if (in.has("end")) {
        peering.mesh = in.take("", wire::parse_name("mesh", in.text("end")));
        return {std::move(peering)};
    }
    peering = in.take("", parse_card(in.text("card")));
    peering.visitors = {in.texts("visit"), decode_topic_grants(in)};
    std::vector<std::string>& types = peering.visitors.types;
    if (types.empty()) types = {std::string(wire::kGatewayType)};
    if (std::ranges::count(types, "*") > 0) types.clear();
    return {std::move(peering)};
}

std::string card_text(const wire::Peering& peering) {
    std::string text = peering.mesh + ':' + peering.authority.value_or(base::EndpointId{}).hex();
    for (const wire::EndpointAddr& gateway : peering.gateways)
        text += ':' + wire::ticket_text(gateway);
    return text;
}

base::Result<wire::Peering> parse_card(std::string_view text) {
    const auto refuse = [](const std::string& why) {
        return base::invalid("card: " + why + "; 'grapevine peers' in the other mesh prints it");
    };
    text = base::trimmed(text);
    const auto next = [&] {
        const std::string_view part = text.substr(0, text.find(':'));
        text.remove_prefix(std::min(text.size(), part.size() + 1));
        return part;
    };
    const auto mesh = wire::parse_name("mesh", next());
    const auto authority = base::EndpointId::parse(next());
    if (!mesh || !authority) return refuse("must begin with MESH:AUTHORITY");
    wire::Peering peering{*mesh, 0, *authority, {}, {}};
    while (!text.empty() && peering.gateways.size() < wire::kPeeringGatewaysMax) {
        const auto gateway = wire::parse_ticket(next());
        if (!gateway) return refuse("is cut short or mistyped");
        peering.gateways.push_back(*gateway);
    }
    return peering;
}

}  // namespace grapevine::io

#include "services/admission/wire/card.hpp"

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

std::string card_text(const Peering& peering) {
    std::string text = peering.mesh + ':' + peering.authority.value_or(base::EndpointId{}).hex();
    for (const EndpointAddr& gateway : peering.gateways)
        text += ':' + ticket_text(gateway);
    return text;
}

base::Result<Peering> parse_card(std::string_view text) {
    const auto refuse = [](const std::string& why) {
        return base::invalid("card: " + why + "; 'grapevine peers' in the other mesh prints it");
    };
    text = base::trimmed(text);
    const auto next = [&] { return base::take_until(text, ':'); };
    const auto mesh = parse_name("mesh", next());
    const auto authority = base::EndpointId::parse(next());
    if (!mesh || !authority) return refuse("must begin with MESH:AUTHORITY");
    Peering peering{*mesh, 0, *authority, {}, {}};
    while (!text.empty() && peering.gateways.size() < kPeeringGatewaysMax) {
        const auto gateway = parse_ticket(next());
        if (!gateway) return refuse("is cut short or mistyped");
        peering.gateways.push_back(*gateway);
    }
    return peering;
}

}  // namespace grapevine::wire

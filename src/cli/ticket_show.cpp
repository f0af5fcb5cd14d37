#include <utility>
#include <variant>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::apps {
namespace {

struct AddressText {
    std::string_view kind;
    std::string text;
};

AddressText text_of(const wire::TransportAddr& addr) {
    if (const auto* relay = std::get_if<wire::RelayUrl>(&addr)) return {"relay", relay->text};
    if (const auto* direct = std::get_if<base::SocketAddr>(&addr)) return {"direct", direct->text()};
    const auto& custom = std::get<wire::CustomAddr>(addr);
    return {"custom", std::to_string(custom.id) + ", " + std::to_string(custom.data.size()) + " bytes"};
}

std::string as_json(const wire::EndpointAddr& ticket) {
    boost::json::array addrs;
    for (const wire::TransportAddr& addr : ticket.addrs) {
        const AddressText text = text_of(addr);
        addrs.emplace_back(
            boost::json::object{{"kind", cli::json_text(text.kind)}, {"addr", cli::json_text(text.text)}});
    }
    return cli::json_line({{"id", ticket.id.hex()}, {"addrs", std::move(addrs)}});
}

std::string as_lines(const wire::EndpointAddr& ticket) {
    std::string out = "id      " + ticket.id.hex() + "\n";
    for (const wire::TransportAddr& addr : ticket.addrs) {
        const AddressText text = text_of(addr);
        std::string kind(text.kind);
        kind.resize(8, ' ');
        out += kind + text.text + "\n";
    }
    return out;
}

int run_ticket_show(const cli::Parsed& parsed) {
    const auto ticket = wire::parse_ticket(parsed.positionals[0]);
    if (!ticket) return cli::fail_with(ticket.error());
    return print(parsed.has("--json") ? as_json(*ticket) : as_lines(*ticket));
}

}  // namespace

Command ticket_show_command() {
    return {.name = "iroh ticket",
            .arguments = {"TICKET", 1, 1},
            .summary = "show the id and addresses in a ticket",
            .codes = "0 shown, 2 no ticket",
            .flags = {kJsonFlag},
            .run = run_ticket_show};
}

}  // namespace grapevine::apps

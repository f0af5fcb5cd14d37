// `grapevine debug netcheck`: what the network around a running node allows, in a few lines for a bug report.

#include <string>
#include <vector>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "cli/shared/terminal.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kReasonShown = 1000;  // Characters; more than any reason has.

std::string list_in(const object& from, std::string_view key) {
    std::string out;
    for (const std::string& item : texts_in(from, key))
        out += (out.empty() ? "" : ", ") + base::printable(item);
    return out.empty() ? "nothing" : out;
}

std::string neighbours(std::uint64_t count) {
    return std::to_string(count) + (count == 1 ? " neighbour" : " neighbours");
}

std::string udp_text(const object& answer) {
    const object* peers = object_in(answer, "peers");
    if (peers == nullptr) return "unknown";
    const std::uint64_t direct = number_in(*peers, "ipv4") + number_in(*peers, "ipv6");
    const std::uint64_t relayed = number_in(*peers, "relayed");
    if (!answer.contains("udp"))
        return "unknown: no peer is reached directly, and no relay has been asked over UDP yet";
    if (direct + relayed == 0)
        return std::string("unknown without a neighbour; when it was last tried, ") +
               (flag_in(answer, "udp") ? "it worked" : "the relay did not answer, but it may have been down");
    if (!flag_in(answer, "udp"))
        return "no: neither the relay nor any peer answered over UDP, so it was blocked here or there; it is tried "
               "again when data flows, or within ten minutes";
    return "yes: " + neighbours(direct) + " directly, " + std::to_string(relayed) + " through a relay";
}

std::string ipv6_text(const object& answer) {
    const object* peers = object_in(answer, "peers");
    const std::uint64_t count = peers == nullptr ? 0 : number_in(*peers, "ipv6");
    return count > 0 ? "yes: " + neighbours(count) : "not used by any neighbour";
}

std::string nat_text(const object& answer) {
    const std::string nat = text_in(answer, "nat");
    if (nat == "none" && answer.contains("port_mapping")) return "forwards a port to this node";
    if (nat == "none") return "none: others see an address of this machine";
    if (nat == "endpoint-independent") return "the same port for everybody: hole punching works";
    if (nat == "counted") return "another port for each peer, in sequence: most peers can be reached directly";
    if (nat == "random")
        return "another port for each peer, at random (symmetric NAT): some peers are reached only through a relay";
    return "unknown: fewer than two peers outside see this node by IPv4";
}

std::string seen_text(const object& answer) {
    std::string out;
    for_each_row(answer, "seen", [&](const object& row) {
        out += (out.empty() ? "" : ", ") + text_in(row, "addr") + " by " + base::printable(text_in(row, "by"));
    });
    return out.empty() ? "by nobody" : out;
}

std::string mapping_text(const object& answer) {
    if (const object* mapped = object_in(answer, "port_mapping"))
        return text_in(*mapped, "addr") + ", by " + text_in(*mapped, "protocol");
    return "no: " + text_in(answer, "port_mapping_why_not");
}

std::string relay_text(const object& row) {
    std::string out = text_in(row, "url") + ": " + text_in(row, "state");
    if (row.contains("latency_us")) out += ", " + milliseconds_text(real_in(row, "latency_us"));
    if (flag_in(row, "home")) out += ", home";
    if (flag_in(row, "spare")) out += ", spare";
    if (row.contains("proxy")) out += ", through " + base::printable(text_in(row, "proxy"), kReasonShown);
    if (row.contains("certificate")) out += ", its certificate " + base::printable(text_in(row, "certificate"));
    if (row.contains("error")) out += ", " + base::printable(text_in(row, "error"), kReasonShown);
    return out;
}

std::vector<std::string> netcheck_lines(const object& answer) {
    std::vector<std::string> lines;
    const auto add = [&](std::string_view name, const std::string& text) {
        std::string line(name);
        line.resize(14, ' ');
        lines.push_back(line + text);
    };
    add("node", base::printable(text_in(answer, "name")) + ", grapevine " + text_or_dash(answer, "version"));
    add("listens at", list_in(answer, "bound"));
    add("announces", list_in(answer, "announced"));
    add("UDP", udp_text(answer));
    add("IPv6", ipv6_text(answer));
    add("seen at", seen_text(answer));
    add("NAT", nat_text(answer));
    add("port mapping", mapping_text(answer));
    const std::size_t before = lines.size();
    for_each_row(answer, "relays", [&](const object& row) { add("relay", relay_text(row)); });
    if (lines.size() == before) add("relay", "none: a node that everybody reaches can be one, with --serve-relay");
    return lines;
}

Summary::Rows netcheck_row(const object& answer) {
    std::string relay = "-";
    for_each_row(answer, "relays", [&](const object& row) {
        if (flag_in(row, "home")) relay = text_in(row, "url") + ", " + text_in(row, "state");
    });
    const std::string udp = udp_text(answer);
    return {{{udp.substr(0, udp.find_first_of(": "))},
             {text_or_dash(answer, "nat")},
             {list_in(answer, "announced")},
             {relay}}};
}

int run_netcheck(const cli::Parsed& parsed) {
    const Summary summary{
        R"({"op":"network"})", {{"UDP"}, {"NAT"}, {"ANNOUNCES", Align::left, 1}, {"RELAY"}}, netcheck_row};
    if (const auto code = show_many(parsed, subject_in(parsed), summary)) return *code;
    auto node = connect_subject(parsed);
    if (!node) return fail_query(node.error());
    return show_replies(
        parsed, std::chrono::seconds(1), [&] { return node->ask(R"({"op":"network"})"); }, netcheck_lines);
}

}  // namespace

Command netcheck_command() {
    return {.name = "debug netcheck",
            .arguments = {"[NODE]", 0, 1},
            .summary = "say what the network around a running node allows: UDP, NAT, relays",
            .details =
                "Ten lines for a bug report. It shows what the node has already learned from its peers and relays, and "
                "sends no probes.",
            .codes = "0 shown, 1 failed, 2 usage, 4 no such node runs, 5 denied, 124 timed out",
            .flags = joined_flags(
                {{"--json", cli::Arity::none, "", "one JSON object, as the control socket gives it"}, kAllFlag},
                query_flags()),
            .run = run_netcheck};
}

}  // namespace grapevine::apps

#include "cli/members/member_text.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <map>

#include "cli/command.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/text.hpp"
#include "services/admission/store.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::apps {

base::Result<Respondent> connect_issuer(const cli::Parsed& parsed) {
    const auto nodes = parsed.has("--data-dir") ? base::invalid("") : asked_nodes(parsed);
    const auto timeout = query_timeout(parsed);
    if (!nodes || !timeout) return connect_any(parsed);
    const auto is_of_first_mesh = [&](const host::NodeRecord& node) { return node.mesh == nodes->front().mesh; };
    for (const host::NodeRecord& node :
         std::ranges::all_of(*nodes, is_of_first_mesh) ? *nodes : std::vector<host::NodeRecord>())
        if (std::error_code ignored;
            std::filesystem::exists(std::filesystem::path(node.data_dir) / services::kCertificateStore, ignored))
            return connect_to(node.data_dir, *timeout);
    return connect_any(parsed);
}

namespace {

// Asks the local node, or if that is a manager and no issuer, the issuers that are present. `take` gets each answer,
// and returns whether to ask the next.
void ask_issuers(const cli::Parsed& parsed, const boost::json::object& request,
                 const std::function<bool(base::Result<Reply>)>& take) {
    auto node = connect_issuer(parsed);
    const auto own = node ? node->ask(R"({"op":"admission"})") : tl::unexpected(node.error());
    if (!own) return void(take(own));
    const std::string line = boost::json::serialize(request);
    if (flag_in(own->value, "is_issuer") || text_in(own->value, "control") != "manage" || node->socket.is_remote())
        return void(take(node->ask(line)));
    const std::vector<std::string> issuers = texts_in(own->value, "present_issuers");
    if (issuers.empty()) take(base::fail("no issuer of this mesh is present; 'grapevine members' lists them"));
    for (const std::string& issuer : issuers) {
        host::ControlRoute route("", issuer);
        route.shown_as = "the issuer " + issuer.substr(0, 10);
        auto seat = connect_issuer(parsed);
        const base::Status hopped =
            seat ? seat->socket.go_on_to(within(route, seat->timeout), seat->timeout) : tl::unexpected(seat.error());
        if (!take(hopped ? seat->ask(line) : tl::unexpected(hopped.error()))) return;
    }
}

// Each issuer knows only its own tokens. The list is whole, or an error.
base::Result<Reply> ask_for_invites(const cli::Parsed& parsed) {
    std::optional<base::Result<Reply>> all;
    ask_issuers(parsed, {{"op", "members"}, {"limit", 1}}, [&](base::Result<Reply> reply) {
        if (all && reply)
            for (const boost::json::object* row : objects_in((*all)->value, "invites"))
                if (boost::json::array* rows = reply->value["invites"].if_array()) rows->push_back(*row);
        return all.emplace(std::move(reply)).has_value();
    });
    return *all;
}

// Only its parent knows whether a leaf is there, so all parents are asked. A leaf that this node has never seen gets a
// row without the facts of its ticket.
base::Result<Reply> ask_for_members(const cli::Parsed& parsed) {
    auto node = connect_issuer(parsed);
    auto roster = node ? ask_all_pages(*node, {{"op", "members"}}) : tl::unexpected(node.error());
    boost::json::array* rows = roster ? roster->value["members"].if_array() : nullptr;
    const auto leaves = rows != nullptr ? ask_all_pages(*node, {{"op", "leaves"}}) : base::invalid("");
    if (!leaves) return roster;
    std::map<std::string, const boost::json::object*> attached;
    for (const boost::json::object* row : objects_in(leaves->value, "leaves"))
        if (text_in(*row, "type") != wire::kProgramType) attached[text_in(*row, "id")] = row;
    for (boost::json::value& value : *rows) {
        boost::json::object* row = value.if_object();
        const bool is_attached = row != nullptr && attached.erase(text_in(*row, "id")) > 0;
        if (row == nullptr || text_in(*row, "state") != "unknown") continue;
        if (is_attached) (*row)["is_leaf"] = true;
        if (is_attached || (flag_in(*row, "is_leaf") && flag_in(leaves->value, "is_complete")))
            (*row)["state"] = is_attached ? "present" : "away";
    }
    for (const auto& [id, leaf] : attached)
        rows->push_back(boost::json::object{{"name", text_in(*leaf, "name")},
                                            {"id", id},
                                            {"host", text_in(*leaf, "host")},
                                            {"type", text_in(*leaf, "type")},
                                            {"state", "present"},
                                            {"is_leaf", true}});
    return roster;
}

}  // namespace

// The next issuer is asked only after a refusal, because after any other error the change may have been made.
base::Result<Reply> ask_issuer(const cli::Parsed& parsed, const boost::json::object& request) {
    std::optional<base::Result<Reply>> result;
    ask_issuers(parsed, request, [&](base::Result<Reply> reply) {
        const bool is_refused = !reply && (reply.error().code == base::ErrorCode::denied ||
                                           reply.error().code == base::ErrorCode::not_found);
        if (!reply && reply.error().message.ends_with("the connection has ended"))
            reply.error().message += "; the change may have been made";
        if (!result || !is_refused) result = std::move(reply);
        return is_refused;
    });
    return *result;
}

base::Result<Reply> ask_for_list(const cli::Parsed& parsed, std::string_view list) {
    auto reply = list == "invites"   ? ask_for_invites(parsed)
                 : list == "members" ? ask_for_members(parsed)
                                     : ask(connect_issuer(parsed), R"({"op":"members","limit":1})");
    if (!reply) return reply;
    for (const std::string_view other : {"members", "invites", "peers", "next"})
        if (other != list) reply->value.erase(other);
    reply->line = boost::json::serialize(reply->value);
    return reply;
}

std::vector<cli::Flag> grant_flags() {
    return joined_flags({{"--publish", cli::Arity::many, "PATTERN", "topics that it may publish: 'acme/**'"},
                         {"--subscribe", cli::Arity::many, "PATTERN", "topics that it may subscribe to"},
                         {"--keep", cli::Arity::many, "PATTERN", "topics that it may keep for others"},
                         {"--no-topics", cli::Arity::none, "", "it may use no topics"},
                         {"--observe", cli::Arity::none, "", "it may read the status, logs and telemetry of all nodes"},
                         {"--manage", cli::Arity::none, "", "it may also change them, and invite and remove members"},
                         kJsonFlag},
                        query_flags());
}

void add_control(const cli::Parsed& parsed, boost::json::object& request) {
    if (const auto control = control_of(parsed)) request["control"] = wire::name(*control);
}

std::string control_words(const boost::json::object& row) {
    const std::string control = text_in(row, "control");
    return control.empty() || control == "none" ? "" : "; may " + control;
}

std::string topics_cell(const boost::json::object& row) {
    std::vector<std::string> grants;
    std::size_t whole = 0;
    for (const wire::TopicRight right : wire::kTopicRights)
        for (const std::string& pattern : texts_in(row, wire::name(right))) {
            grants.push_back(std::string(wire::name(right)) + ' ' + pattern);
            whole += pattern == "**" ? 1U : 0U;
        }
    return whole == std::size(wire::kTopicRights) ? "all" : grants.empty() ? "none" : joined(grants);
}

std::string when_cell(const boost::json::object& row, std::string_view key) {
    constexpr std::uint64_t kDayS = 86'400;
    if (!row.contains(key)) return "-";
    const std::uint64_t then = number_in(row, key), now = wall_now().unix_ms / 1000;
    const std::uint64_t apart = then > now ? then - now : now - then;
    const std::string time = apart >= 2 * kDayS ? std::to_string((apart + kDayS / 2) / kDayS) + " d"
                             : apart < 60       ? std::to_string(apart) + " s"
                                                : duration_text(apart * 1000);
    return then > now ? "in " + time : time + " ago";
}

void warn_if_alone(const boost::json::object& answer) {
    if (!flag_in(answer, "has_neighbor"))
        cli::complain(text_in(answer, "node") +
                      " has no neighbour now; other members learn of this when they connect to it");
}

}  // namespace grapevine::apps

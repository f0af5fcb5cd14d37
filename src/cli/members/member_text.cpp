#include "cli/members/member_text.hpp"

#include <boost/json/serialize.hpp>

#include "cli/command.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/text.hpp"
#include "services/admission/store.hpp"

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

base::Result<Reply> ask_issuer(const cli::Parsed& parsed, const boost::json::object& request) {
    return ask(connect_issuer(parsed), boost::json::serialize(request));
}

base::Result<Reply> ask_for_list(const cli::Parsed& parsed, std::string_view list) {
    auto reply = ask_issuer(parsed, {{"op", "members"}});
    if (!reply) return reply;
    for (const std::string_view other : {"members", "invites", "peers"})
        if (other != list) reply->value.erase(other);
    reply->line = boost::json::serialize(reply->value);
    return reply;
}

std::vector<cli::Flag> grant_flags() {
    return joined_flags({{"--publish", cli::Arity::many, "PATTERN", "topics that it may publish: 'acme/**'"},
                         {"--subscribe", cli::Arity::many, "PATTERN", "topics that it may subscribe to"},
                         {"--keep", cli::Arity::many, "PATTERN", "topics that it may keep for others"},
                         {"--no-topics", cli::Arity::none, "", "it may use no topics"},
                         kJsonFlag},
                        query_flags());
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

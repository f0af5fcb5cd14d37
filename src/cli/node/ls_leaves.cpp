// `grapevine ls --leaves`: prints each page as it comes, because a mesh may have tens of thousands.

#include <string>
#include <vector>

#include <boost/json.hpp>

#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

std::string leaves_text(const boost::json::object& page) {
    std::vector<std::vector<Cell>> rows;
    for (const boost::json::object* row : objects_in(page, "leaves")) {
        const std::string host = text_in(*row, "host");
        rows.push_back({{base::printable(text_in(*row, "name"))},
                        {host.empty() ? "-" : base::printable(host)},
                        {base::printable(text_in(*row, "parent"))},
                        {duration_text(number_in(*row, "quiet_ms")) + " ago"}});
    }
    if (rows.empty()) return flag_in(page, "is_complete") ? "no leaf is attached\n" : "";
    return table_text(inspect_terminal(io::kStdout), {{"NAME"}, {"HOST"}, {"PARENT"}, {"LAST SEEN"}}, std::move(rows));
}

}  // namespace

int run_ls_leaves(const cli::Parsed& parsed) {
    if (parsed.has("--watch")) return cli::fail_usage("--watch: cannot be combined with --leaves");
    boost::json::object request{{"op", "leaves"}};
    bool is_complete = true;
    for (;;) {
        const auto reply = ask(connect_node(parsed), boost::json::serialize(request));
        if (const int code = show_reply(parsed, reply, leaves_text); code != 0) return code;
        is_complete = is_complete && flag_in(reply->value, "is_complete");
        const std::string next = text_in(reply->value, "next");
        if (next.empty()) break;
        request["after"] = next;
    }
    if (is_complete) return 0;
    return cli::fail_with({base::ErrorCode::failed, "not all parents have answered, so leaves may be missing"});
}

}  // namespace grapevine::apps

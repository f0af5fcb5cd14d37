// `grapevine publish`: content for every node of a mesh, from a running one.

#include <string>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "command/command.hpp"
#include "command/shared/json_rows.hpp"
#include "command/shared/query.hpp"

namespace grapevine::apps {
namespace {

int run_publish(const cli::Parsed& parsed) {
    const auto content = payload_at(parsed, 0, "content");
    if (!content) return cli::fail_with(content.error());
    const boost::json::object request{{"op", "publish"},
                                      {"payload_base64", base::base64_encode(base::as_bytes(*content))}};
    const auto reply = ask(connect_any(parsed), boost::json::serialize(request));
    return show_reply(parsed, reply, [&](const boost::json::object& answer) {
        if (parsed.has("--quiet")) return std::string();
        return "published " + std::to_string(number_in(answer, "number")) + ": " +
               std::to_string(number_in(answer, "bytes")) + " bytes, BLAKE3 " + text_or_dash(answer, "hash") + "\n";
    });
}

}  // namespace

Command publish_command() {
    return {
        .name = "publish",
        .arguments = {"[TEXT|-]", 0, 1},
        .summary = "publish content to every node of a mesh",
        .details =
            "Without TEXT, or with -, the content is what stdin holds, up to 60 KiB (a program publishes 1 MiB). Each "
            "node that is connected to the mesh gets it once, or is told that it missed it: `grapevine ls --watch` "
            "shows both, and so does its log. Done means that the node has announced it and keeps it for the others "
            "for 60 s.",
        .codes =
            "0 published, 1 failed or too much published lately, 2 usage, 4 no such node runs, 5 denied, 124 timed out",
        .flags = joined_flags({{"--quiet", cli::Arity::none, "", "say nothing when all went well"},
                               {"--json", cli::Arity::none, "", "one JSON object: number, hash, bytes"}},
                              query_flags()),
        .run = run_publish};
}

}  // namespace grapevine::apps

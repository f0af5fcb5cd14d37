#pragma once

// What the commands that manage a closed mesh share: the node that they ask, and how they show grants and times.

#include <string>

#include <boost/json/object.hpp>

#include "cli/shared/query.hpp"

namespace grapevine::apps {

inline constexpr const char* kIssuerCodes =
    "0 done, 1 failed, 2 usage, 4 not found, 5 no issuer or not allowed, 124 no answer";

// Connects to the node given by --node or --data-dir, or else to a local node, preferring an issuer.
base::Result<Respondent> connect_issuer(const cli::Parsed& parsed);
// If that node is no issuer but may manage, the request goes through it to an issuer.
base::Result<Reply> ask_issuer(const cli::Parsed& parsed, const boost::json::object& request);
// Sends {"op":"members"} and keeps only `list` out of the answer's three lists.
base::Result<Reply> ask_for_list(const cli::Parsed& parsed, std::string_view list);

// The options of `invite` and `set` that name a member's grants, followed by those of every query.
std::vector<cli::Flag> grant_flags();

// Adds what --observe, --manage or --no-control say.
void add_control(const cli::Parsed& parsed, boost::json::object& request);
// "; may observe", "; may manage", or nothing.
std::string control_words(const boost::json::object& row);

// Formats the row's topic grants: "all", "none", or "publish a/**, subscribe b/**".
std::string topics_cell(const boost::json::object& row);
// Formats the Unix time at `key` relative to now: "in 29 d", "3 min ago".
std::string when_cell(const boost::json::object& row, std::string_view key);
// Warns on stderr if the queried node has no peers to pass the change to.
void warn_if_alone(const boost::json::object& answer);

}  // namespace grapevine::apps

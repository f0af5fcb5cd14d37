#pragma once

// What the commands that manage a closed mesh share: the node that they ask, and how they show grants and times.

#include <string>

#include <boost/json/object.hpp>

#include "cli/shared/query.hpp"

namespace grapevine::apps {

inline constexpr const char* kIssuerCodes =
    "0 done, 1 failed, 2 usage, 4 not found, 5 no issuer or not allowed, 124 no answer";

// The node of --node or --data-dir. Otherwise, of the nodes of one mesh that run here, an issuer if there is one.
base::Result<Respondent> connect_issuer(const cli::Parsed& parsed);
base::Result<Reply> ask_issuer(const cli::Parsed& parsed, const boost::json::object& request);
// The same with {"op":"members"}. Of its three lists, the answer has only this one.
base::Result<Reply> ask_for_list(const cli::Parsed& parsed, std::string_view list);

// "all", "none", or "publish a/**, subscribe b/**".
std::string topics_cell(const boost::json::object& row);
// "in 29 d", "3 min ago".
std::string when_cell(const boost::json::object& row, std::string_view key);
// On stderr, if the node that was asked has nobody to tell.
void warn_if_alone(const boost::json::object& answer);

}  // namespace grapevine::apps

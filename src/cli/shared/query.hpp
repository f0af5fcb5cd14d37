#pragma once

// Sends a request to a running node or to the supervisor of `grapevine up`, and returns the answer.

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "api/cpp/local_nodes.hpp"
#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "cli/shared/node_choice.hpp"
#include "host/control/control.hpp"
#include "services/common/operation.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::apps {

// The longest request deadline (delivery::kDeadlineMax), and the extra time allowed for the node's reply.
inline constexpr base::Duration kDeadlineMax = std::chrono::seconds(60);
inline constexpr base::Duration kAnswerSlack = std::chrono::seconds(2);

// --data-dir, --node, --timeout.
std::vector<cli::Flag> query_flags();
// The exit codes of fail_query(), for the help.
inline constexpr const char* kQueryCodes = "0 done, 1 failed, 2 usage, 4 not found, 5 denied, 124 timed out";
// --timeout. Errors name the rule.
base::Result<base::Duration> query_timeout(const cli::Parsed& parsed, std::string_view fallback = "10s",
                                           base::Duration most = std::chrono::hours(1));

struct Reply {
    std::string line;  // The raw reply.
    boost::json::object value;
};
// Parses a reply. "ok": false is returned as an error.
base::Result<Reply> read_reply(const base::Result<std::string>& line);
// Tests for "ok": true.
bool is_ok(const boost::json::object& answer);
using services::error_in;

// A running node, or the supervisor of `grapevine up`, that a command asks.
struct Respondent {
    host::ControlClient socket;
    base::Duration timeout;  // Of each answer.
    std::string name = {};   // The node's name, if it was chosen by name.

    base::Result<Reply> ask(std::string_view request);
};
// Sends the request, or passes on the error in `respondent`.
base::Result<Reply> ask(base::Result<Respondent> respondent, std::string_view request);
// For `members` and `leaves`, whose list has the operation's name. Returns the first page with the rows of all.
base::Result<Reply> ask_all_pages(Respondent& node, boost::json::object request);

// Prints a reply (raw with --json, else formatted by `text`) or its error. Returns the exit code.
int show_reply(const cli::Parsed& parsed, const base::Result<Reply>& reply,
               const std::function<std::string(const boost::json::object&)>& text);

// Prints the result of `ask`, formatted by `lines`. With --watch, repeats at interval `every` until interrupted,
// redrawing on a terminal and appending otherwise.
int show_replies(const cli::Parsed& parsed, base::Duration every, const std::function<base::Result<Reply>()>& ask,
                 const std::function<std::vector<std::string>(const boost::json::object&)>& lines);

// Connects to the node given by --data-dir or --node, or else to the node of `init` or `join`, or to this user's only
// running node (node_choice.hpp). A --node that does not run here is reached through the mesh (remote_nodes.hpp).
// Errors: not_found, or invalid if several match.
base::Result<Respondent> connect_node(const cli::Parsed& parsed);
// Like connect_node(), for the node that `selector` names in place of --node.
base::Result<Respondent> connect_named(const cli::Parsed& parsed, const std::string& selector);
// Like connect_node(), but also accepts the positional argument [NODE].
base::Result<Respondent> connect_subject(const cli::Parsed& parsed);
// Connects to any node of the only local mesh, preferring one that answers and whose health is not critical.
base::Result<Respondent> connect_any(const cli::Parsed& parsed);
// Connects to a node of any mesh, for commands whose answer does not depend on the mesh.
base::Result<Respondent> connect_any_mesh(const cli::Parsed& parsed);
// The nodes that a NAME on the command line may refer to.
enum class Target : std::uint8_t {
    node,   // A name or an id.
    nodes,  // The same, with an optional service.
    any,    // Any printable word: a message's destination, a mesh, or an id prefix.
};
// Fails with `invalid` if `name` is not of a form that `target` allows.
base::Status check_target(std::string_view name, Target target);
// Like connect_any(), but picks the node nearest to the command's first argument, NAME.
base::Result<Respondent> connect_nearest(const cli::Parsed& parsed, Target target);
base::Result<Respondent> connect_to(const host::ControlRoute& route, base::Duration timeout,
                                    io::ControlPeer peer = io::ControlPeer::node);
// Returns the route with a patience below `timeout`, so that the reason for a failure arrives in time.
host::ControlRoute within(host::ControlRoute route, base::Duration timeout);
// Whether `init` or `join` has made the node in its default place.
bool is_hosts_own(const host::NodeRecord& node);
base::Result<host::NodeRecord> running_node(const NodeSelector& selector);
// The nodes that match --node, or all running nodes. With --data-dir, only the node's directory is known.
base::Result<std::vector<host::NodeRecord>> asked_nodes(const cli::Parsed& parsed);

// --up DIR, --timeout.
std::vector<cli::Flag> supervisor_flags();
// Returns the directory given by --up, or else that of this user's only supervisor. Errors: not_found, or invalid if
// there are several.
base::Result<std::string> supervisor_dir(const cli::Parsed& parsed);
base::Result<Respondent> connect_supervisor(const cli::Parsed& parsed);
// Returns a clearer error if node `name` runs under another supervisor or none; otherwise returns `error`.
base::Error explain_unsupervised(const base::Error& error, const std::string& name);

// A node of another release rejects unknown requests as invalid. If `status`, its answer to {"op":"status"}, shows a
// different release, returns an error that says so instead of `error`.
base::Error refused_by(const boost::json::object& status, base::Error error);
// Like the overload above, but asks the node for its status if `error` may be such a rejection.
base::Error refused_by(host::ControlClient& client, base::Error error, base::Duration timeout);

// Reads all of stdin. A result longer than `bytes_max` means that the input exceeded the limit.
base::Result<std::string> read_stdin(std::size_t bytes_max);
// A command's payload is the argument at `position`, or all of stdin if that is "-" or absent. `what` names it in
// errors. One request on the control socket carries at most kPayloadMax bytes of payload.
inline constexpr std::size_t kPayloadMax = wire::kDeliverPayloadMax;
base::Result<std::string> payload_at(const cli::Parsed& parsed, std::size_t position, std::string_view what);

// An outcome of a lookup or delivery, with its text and exit code.
struct Ending {
    std::string_view name;
    std::string_view words;
    cli::Exit exit;
};
// Prints the table's text for `ending`, then `more`, and returns the exit code. Not-found errors name the node that was
// `asked`, since other nodes may know the target.
int complain_of_ending(std::span<const Ending> table, const std::string& ending, const std::string& more,
                       const std::string& about, const std::string& asked);

// cli::fail_with, but a passed deadline (busy) is exit code 124.
int fail_query(const base::Error& error);

}  // namespace grapevine::apps

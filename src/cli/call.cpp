// `grapevine call`: runs any operation of a node, or lists them.

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "host/control/control_request.hpp"
#include "platform/loop/clock.hpp"

namespace grapevine::apps {

namespace {

using services::Parameter;

constexpr std::size_t kCallWordsMax = 64;
constexpr std::string_view kAccessNames[] = {"reads", "changes", "opens_network", "changes_locally", "uses"};

std::string rule_of(const Parameter& parameter) {
    if (parameter.is_required) return parameter.rule() + ", required";
    return parameter.rule() + (parameter.fallback == 0 ? "" : ", default " + std::to_string(parameter.fallback));
}

boost::json::object declaration_of(const services::Operation& operation) {
    const auto argument = [](const Parameter& one) {
        return boost::json::object{{"name", one.name},
                                   {"rule", rule_of(one)},
                                   {"help", one.help},
                                   {"is_local", one.is_local || one.is_secret}};
    };
    return {{"name", operation.name},
            {"summary", operation.summary},
            {"access", kAccessNames[static_cast<std::size_t>(operation.access)]},
            {"arguments", base::array_of(operation.parameters, argument)},
            {"result", operation.result},
            {"library_function", operation.library_function}};
}

int list_operations(const cli::Parsed& parsed) {
    if (parsed.has("--json"))
        return print(cli::json_line({{"operations", base::array_of(host::operations(), declaration_of)}}));
    std::string out;
    for (const services::Operation& operation : host::operations()) {
        if (!operation.library_function.empty()) continue;
        out += std::string(operation.name) + ": " + std::string(operation.summary) + '\n';
        for (const Parameter& one : operation.parameters)
            out += "    " +
                   cli::wrapped(std::string(one.name) + ": " + std::string(one.help) + " (" + rule_of(one) + ")",
                                cli::help_columns(), 8) +
                   '\n';
    }
    return print(out);
}

// A value of the wrong type is passed on as a string, so that the usual check refuses it.
base::Status add_argument(const services::Operation& operation, const std::string& word, boost::json::object& given) {
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos) return base::invalid("'" + base::printable(word) + "': is not NAME=VALUE");
    const std::string name = word.substr(0, equals), text = word.substr(equals + 1);
    const auto parameter = std::ranges::find(operation.parameters, name, &Parameter::name);
    const auto type = parameter == operation.parameters.end() ? Parameter::Type::text : parameter->type;
    if (type == Parameter::Type::texts) {
        given.emplace(name, boost::json::array()).first->value().get_array().emplace_back(text);
        return {};
    }
    boost::system::error_code error;
    boost::json::value value = boost::json::parse(text, error);
    if (error || type == Parameter::Type::text) value = text;
    return given.emplace(name, std::move(value)).second ? base::Status()
                                                        : base::invalid(base::printable(name) + ": given twice");
}

int run_call(const cli::Parsed& parsed) {
    if (parsed.positionals.empty()) return list_operations(parsed);
    const auto found = host::find_operation(parsed.positionals.front());
    if (!found) return cli::fail_with(found.error());
    const services::Operation& operation = **found;
    boost::json::object request;
    for (const std::string& word : std::span(parsed.positionals).subspan(1))
        if (const auto added = add_argument(operation, word, request); !added) return cli::fail_with(added.error());
    if (const auto valid = services::Arguments::check(operation, request); !valid) return cli::fail_with(valid.error());
    if (!operation.library_function.empty())
        return cli::fail_usage(std::string(operation.name) +
                               ": is a stream; use the commands pub, sub, dial or ls --watch, or --node");
    request["op"] = operation.name;
    if (parsed.has("--all") && operation.access >= services::Operation::Access::changes_locally)
        return cli::fail_usage(std::string(operation.name) + ": works only on a node's own host, so not with --all");
    // A change goes to many nodes only if --all says so.
    if (operation.access == services::Operation::Access::reads || parsed.has("--all"))
        if (const auto code = show_many(parsed, parsed.text("--node"), {boost::json::serialize(request), {}, nullptr}))
            return *code;
    auto node = connect_node(parsed);
    if (!node) return fail_query(node.error());
    if (!parsed.has("--timeout") && std::holds_alternative<services::Operation::Waiting>(operation.run))
        node->timeout = kDeadlineMax + kAnswerSlack;
    const base::TimePoint give_up_at = io::read_clock() + node->timeout;
    auto line = node->socket.ask(boost::json::serialize(request), node->timeout);
    while (line && line->starts_with(R"({"event":)"))  // Skip progress lines.
        line = node->socket.next_line(parsed.has("--timeout") ? give_up_at - io::read_clock() : node->timeout);
    auto reply = read_reply(line);
    if (!reply) return fail_query(refused_by(node->socket, reply.error(), node->timeout));
    reply->value.erase("ok");
    return print(cli::json_line(reply->value));
}

}  // namespace

Command call_command() {
    return {.name = "call",
            .arguments = {"[OPERATION [NAME=VALUE...]]", 0, kCallWordsMax},
            .summary = "run any operation of a node, and print its result as JSON",
            .details =
                "Without an operation, it lists all with their arguments. Repeat a name to give a list: grapevine call "
                "invite type=db publish='acme/**' publish='logs/**'",
            .codes = kQueryCodes,
            .flags = joined_flags({kJsonFlag, kAllFlag}, query_flags()),
            .run = run_call};
}

}  // namespace grapevine::apps

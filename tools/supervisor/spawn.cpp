// `grapevine lab spawn`: more nodes for a running `grapevine up`.

#include <string>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "kernel/wire/digest.hpp"
#include "tools/program.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {
namespace {

base::Status parse_budgets(const cli::Parsed& parsed, Budgets& out) {
    if (parsed.has("--cpu")) {
        const auto cpu = base::parse_number("--cpu", parsed.text("--cpu"), 1, kMillicoresMax);
        if (!cpu) return tl::unexpected(cpu.error());
        out.cpu_millicores = static_cast<std::uint32_t>(*cpu);
    }
    if (parsed.has("--memory")) {
        const auto memory = base::parse_size("--memory", parsed.text("--memory"));
        if (!memory) return tl::unexpected(memory.error());
        if (*memory < 1024 || *memory / 1024 > UINT32_MAX) return base::invalid("--memory: must be 1KiB to 4095GiB");
        out.memory_kib = static_cast<std::uint32_t>(*memory / 1024);
    }
    return {};
}

base::Result<SpawnRequest> parse_spawn(const cli::Parsed& parsed) {
    SpawnRequest out;
    const std::string& place = parsed.positionals[0];
    const std::size_t dot = place.find('.');
    if (dot == std::string::npos)
        return base::invalid("'" + base::printable(place) + "' is not MESH.TYPE, as in mesh1.broker");
    const auto mesh = wire::parse_name("mesh", std::string_view(place).substr(0, dot));
    const auto type = wire::parse_name("type", std::string_view(place).substr(dot + 1));
    if (!mesh || !type) return tl::unexpected(mesh ? type.error() : mesh.error());
    out.mesh = *mesh;
    out.type = *type;
    const auto count = base::parse_number("--count", parsed.text("--count", "1"), 1, kChildrenMax);
    if (!count) return tl::unexpected(count.error());
    out.count = *count;
    if (const auto budgets = parse_budgets(parsed, out.budgets); !budgets) return tl::unexpected(budgets.error());
    return out;
}

int run_spawn(const cli::Parsed& parsed) {
    const auto request = parse_spawn(parsed);
    if (!request) return cli::fail_with(request.error());
    const auto reply = ask(connect_supervisor(parsed), encode(*request));
    return show_reply(parsed, reply, [](const boost::json::object& answer) {
        std::string out;
        for_each_row(answer, "nodes", [&](const boost::json::object& row) {
            out += text_in(row, "name") + ": ready, process " + std::to_string(number_in(row, "pid")) + "\n";
        });
        return out;
    });
}

}  // namespace

Command spawn_command() {
    return {.name = "lab spawn",
            .arguments = {"MESH.TYPE", 1, 1},
            .details =
                "MESH may be new: its first node is then its own seed. Types are broker, gateway, compute, registry, "
                "and those that the grapevine up was started with. Done when all are ready; if one exits first, the "
                "end of its log is shown.",
            .codes = kQueryCodes,
            .flags = joined_flags(
                {{"--count", cli::Arity::one, "N", "how many (default 1)"},
                 {"--cpu", cli::Arity::one, "MILLICORES", "the CPU budget that each announces"},
                 {"--memory", cli::Arity::one, "SIZE", "the memory budget that each announces, as in 64MiB"},
                 {"--json", cli::Arity::none, "", "one JSON object, as the supervisor gives it"}},
                supervisor_flags()),
            .run = run_spawn};
}

}  // namespace grapevine::apps

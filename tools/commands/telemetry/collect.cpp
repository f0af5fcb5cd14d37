// `grapevine telemetry collect`: receives OTLP/HTTP into a bounded store, and serves the queries of the other telemetry
// commands.

#include <boost/json/object.hpp>

#include "api/toolkit/json.hpp"
#include "platform/log/output.hpp"
#include "platform/loop/orphans.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/commands/telemetry/collector_options.hpp"
#include "tools/console/collector/collector.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kCollectListen = "127.0.0.1:4318";  // OTLP/HTTP's port.
constexpr std::string_view kCollectStore = "collector";

std::string ready_line(const cli::Parsed& parsed, const console::CollectorRecord& record) {
    if (parsed.has("--json")) {
        return cli::json_line(
            {{"event", "ready"}, {"url", record.url}, {"store", cli::json_text(record.store)}, {"pid", record.pid}});
    }
    return "collecting at " + record.url + " into " + record.store +
           "\nnodes export to it with OTEL_EXPORTER_OTLP_ENDPOINT=" + record.url + "\n";
}

int run_collect(const cli::Parsed& parsed) {
    const auto config = collector_options(parsed, kCollectListen, kCollectStore);
    if (!config) return cli::fail_with(config.error());
    io::Runtime runtime;
    runtime.on_signal(io::kEndSignals, [&](io::Signal) { runtime.stop(); });
    const auto collector = console::Collector::start(runtime, *config);
    if (!collector) return cli::fail_with(collector.error());
    if (!config->listen.is_loopback())
        cli::complain("--listen: not loopback: whoever reaches this address can write to and read from the store");
    io::Output output(runtime, io::kStdout);
    output.write(ready_line(parsed, (*collector)->record()));
    if (output.broken())
        return cli::fail_with(io::system_error("standard output", "cannot be written", output.error()));
    const io::OrphanReaper orphans(runtime);
    runtime.run();
    return 0;
}

}  // namespace

Command collect_command() {
    return {.name = "telemetry collect",
            .details =
                "Serves until SIGTERM or Ctrl-C. What is kept is bounded by size and by age; the oldest goes first. "
                "`grapevine up` starts one by itself.",
            .codes = "0 ended as asked, 1 failed, 2 usage, 5 denied",
            .flags = joined_flags(
                store_flags(kCollectListen, "where to keep it (default: 'collector' in the state directory)"),
                {{"--json", cli::Arity::none, "", "report the start as a JSON object"}}),
            .run = run_collect};
}

}  // namespace grapevine::apps

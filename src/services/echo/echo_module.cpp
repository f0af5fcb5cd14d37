// What the example declares to the rest of the program (services/common/module.hpp).

#include "services/common/module.hpp"
#include "services/common/node_view.hpp"
#include "services/echo/echo.hpp"

namespace grapevine::services {

namespace {

constexpr base::DurationRange kEchoTimeouts{std::chrono::milliseconds(10), std::chrono::minutes(1)};

constexpr telemetry::DropRow kDrops[] = {{{"echo.refused"}}};
constexpr telemetry::MetricRow kMetrics[] = {
    {{"mesh.echo.served", "{stream}", "Echoes that peers have asked for."}, {}, {{"echo.served"}}}};

std::unique_ptr<transport::StreamService> create_echo(const node::Context& context, transport::StreamTable& table,
                                                      const SettingValues& settings) {
    const auto timeout = base::parse_duration("", settings.at("echo_timeout").front(), kEchoTimeouts);
    return std::make_unique<Echo>(context, table, *timeout);
}

void send_echo(const Call& call, const Reply& reply) {
    const auto peer = call.use<NodeView>().node().resolve(call.text("name"));
    if (!peer) return reply(tl::unexpected(peer.error()));
    const auto done = [reply](const base::Result<base::Bytes>& bytes) {
        if (!bytes) return reply(tl::unexpected(bytes.error()));
        reply(boost::json::object{{"text", base::as_text(*bytes)}});
    };
    call.use<Echo>().send(*peer, base::to_bytes(call.text("text")), done, call.now());
}

}  // namespace

Module echo_module() {
    return {
        .title = "Echo",
        .settings = {{"echo_timeout", "--echo-timeout", "MESH_ECHO_TIMEOUT", Setting::Arity::one, "TIME",
                      "how long an echo may take", check_time<kEchoTimeouts>, "5s"}},
        .operations = {{"echo",
                        "have a node write a text back",
                        Operation::Access::uses,
                        {Parameter::text("name", "the full name of a node of this mesh", kNameArgumentMax).required(),
                         Parameter::text("text", "what to send")},
                        "text",
                        send_echo}},
        .metrics = {kMetrics, kDrops},
        .create = create_echo};
}

}  // namespace grapevine::services

// `grapevine console`: the web console, with the collector behind it.

#include <algorithm>
#include <cctype>
#include <optional>
#include <string>
#include <utility>

#include <boost/json/object.hpp>

#include "api/cpp/joining.hpp"
#include "api/toolkit/json.hpp"
#include "api/toolkit/text.hpp"
#include "base/ed25519.hpp"
#include "base/encoding.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/programs.hpp"
#include "host/files/admission_files.hpp"
#include "platform/files/files.hpp"
#include "platform/log/output.hpp"
#include "platform/loop/orphans.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/join_token.hpp"
#include "tools/commands/console/alert_hook.hpp"
#include "tools/commands/console/console_node.hpp"
#include "tools/commands/telemetry/collector_options.hpp"
#include "tools/console/console.hpp"
#include "tools/console/supervisor_socket.hpp"
#include "tools/program.hpp"

#include <grapevine/loop.hpp>
#include <grapevine/node.hpp>
#include "platform/files/fd.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kListen = "127.0.0.1:19090";
constexpr std::string_view kStore = "console";
constexpr std::size_t kUrlMax = 256;
constexpr std::size_t kTokenDigits = 64;
constexpr std::size_t kHostMax = 253;  // RFC 1035.

struct ConsoleOptions {
    AlertHookOptions alerts;
    console::ConsoleConfig config;
    std::optional<NodeOptions> node;  // The console's own node, with --mesh.
    std::filesystem::path supervisor;
};

// Loads the web assets from --assets, or from their default location relative to the program.
httpd::StaticFiles pages_of(const cli::Parsed& parsed) {
    const auto programs = program_dir();
    const std::filesystem::path directory =
        parsed.has("--assets") ? std::filesystem::path(parsed.text("--assets"))
                               : (programs ? *programs : std::filesystem::path()) / "../share/grapevine/console";
    auto pages = httpd::StaticFiles::load(directory.lexically_normal());
    return pages ? std::move(*pages)
                 : httpd::StaticFiles::absent("the pages are not here: " + pages.error().message +
                                              "; --assets DIR says where they are. The API under /api is served.");
}

base::Status read_admission(const cli::Parsed& parsed, NodeOptions& node) {
    if (parsed.has("--join")) {
        const auto text = read_token(parsed.text("--join"));
        if (!text) return tl::unexpected(text.error());
        const auto token = wire::parse_token(*text);
        if (!token) return base::invalid(token.error().message);
        node.token = *text;
        node.mesh = token->invitation.value.mesh;
    }
    if (parsed.has("--authority")) {
        const auto authority = parse_authority_id("--authority", parsed.text("--authority"));
        if (!authority) return tl::unexpected(authority.error());
        node.authority = authority->hex();
    }
    for (const std::string& file : parsed.list("--ticket")) {
        const auto ticket = host::read_ticket_file(file);
        if (!ticket) return base::fail(ticket.error().code, "--ticket: " + ticket.error().message);
        node.tickets.push_back(wire::admission_text(*ticket));
    }
    return {};
}

base::Result<std::optional<NodeOptions>> node_of(const cli::Parsed& parsed, const std::filesystem::path& store) {
    if (!parsed.has("--mesh") && !parsed.has("--join")) {
        for (const char* flag : {"--seed", "--bind", "--authority", "--ticket"})
            if (parsed.has(flag)) return base::invalid(std::string(flag) + ": needs --mesh");
        return std::nullopt;
    }
    NodeOptions node;
    if (const auto read = read_admission(parsed, node); !read) return tl::unexpected(read.error());
    if (parsed.has("--mesh")) node.mesh = parsed.text("--mesh");
    node.type = "console";
    node.fabric = parsed.text("--fabric", "default");
    node.seeds = parsed.list("--seed");
    node.bind = parsed.list("--bind");
    node.data_dir = store / "node";
    return std::optional(std::move(node));
}

base::Result<host::TlsIdentity> identity_of(const cli::Parsed& parsed, const base::SocketAddr& listen) {
    const bool both = parsed.has("--tls-cert") && parsed.has("--tls-key");
    if (!both && (parsed.has("--tls-cert") || parsed.has("--tls-key")))
        return base::invalid(parsed.has("--tls-cert") ? "--tls-cert: needs --tls-key" : "--tls-key: needs --tls-cert");
    if (!both && !listen.is_loopback()) {
        return base::invalid("--listen: '" + listen.text() +
                             "' is not loopback: another address needs TLS, by --tls-cert and --tls-key");
    }
    return both ? host::load_tls_identity(parsed.text("--tls-cert"), parsed.text("--tls-key"))
                : base::Result<host::TlsIdentity>(nullptr);
}

bool is_plain_host(std::string_view text) {
    return !text.empty() && text.size() <= kHostMax && std::all_of(text.begin(), text.end(), [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
    });
}

base::Result<std::vector<std::string>> hosts_of(const cli::Parsed& parsed, const base::SocketAddr& listen) {
    std::vector<std::string> hosts = parsed.list("--host");
    for (const std::string& host : hosts) {
        if (!is_plain_host(host)) {
            return base::invalid("--host: '" + base::printable(host) +
                                 "' is not a host name or an IPv4 address without a port");
        }
    }
    if (hosts.empty() && listen.is_unspecified()) {
        return base::invalid("--listen: '" + listen.text() +
                             "' is a wildcard address: --host must give the console's host names");
    }
    return hosts;
}

// The base URL for links to traces. The web page validates it further.
base::Result<std::string> jaeger_of(const cli::Parsed& parsed) {
    std::string url = parsed.text("--jaeger");
    const bool scheme = url.starts_with("http://") || url.starts_with("https://");
    const bool plain = url.size() <= kUrlMax && std::all_of(url.begin(), url.end(), [](unsigned char c) {
                           return c > ' ' && c < 0x7f && c != '@' && c != '"' && c != '\\' && c != '#' && c != '?';
                       });
    if (parsed.has("--jaeger") && (!scheme || !plain)) {
        return base::invalid("--jaeger: '" + base::printable(url) +
                             "' is not an http or https address, such as http://127.0.0.1:16686");
    }
    return url;
}

// Returns the token that authorizes changes through the console: 32 random bytes as hex in <directory>/token, mode
// 0600. It persists across restarts so that printed links keep working; delete the file to revoke it. Creates the
// directory with mode 0700 if needed. Fails if the file is not private or is malformed.
base::Result<std::string> load_or_mint_token(const std::filesystem::path& directory) {
    if (const auto made = io::make_private_dir("console directory", directory); !made)
        return tl::unexpected(made.error());
    const std::filesystem::path path = directory / "token";
    std::error_code error;
    if (std::filesystem::exists(std::filesystem::symlink_status(path, error))) {
        auto text = io::read_file("token", path, kTokenDigits + 1, io::Privacy::owner_only);
        if (text && text->ends_with('\n')) text->pop_back();
        if (text && (text->size() != kTokenDigits || !base::hex_decode(*text)))
            return base::invalid(io::file_subject("token", path) + ": is not 64 hexadecimal digits");
        return text;
    }
    // The key serves only as a source of 32 random bytes.
    const std::string token = base::hex_encode(base::SecretKey::generate().seed());
    const auto written = io::write_file_atomically("token", path, token + "\n", 0600, io::Durability::process);
    return written ? base::Result<std::string>(token) : tl::unexpected(written.error());
}

// The other OTEL_* variables apply, such as those for headers and certificates.
base::Result<host::ExportConfig> forwarding_of(const cli::Parsed& parsed) {
    if (!parsed.has("--otlp-endpoint")) return host::ExportConfig();
    const std::string url = parsed.text("--otlp-endpoint");
    const host::OtelEnvironment environment = host::read_otel_environment([&](const char* name) -> const char* {
        return std::string_view(name) == "OTEL_EXPORTER_OTLP_ENDPOINT" ? url.c_str() : io::variable(name);
    });
    if (!environment.config.any())
        return base::invalid("--otlp-endpoint: " + (environment.warnings.empty() ? "the environment turns export off"
                                                                                 : environment.warnings.front()));
    return environment.config;
}

base::Result<ConsoleOptions> parse_options(const cli::Parsed& parsed) {
    auto collector = collector_options(parsed, kListen, kStore);
    if (!collector) return tl::unexpected(collector.error());
    // Fail on unusable files before writing anything.
    const auto identity = identity_of(parsed, collector->listen);
    if (!identity) return tl::unexpected(identity.error());
    auto hosts = hosts_of(parsed, collector->listen);
    if (!hosts) return tl::unexpected(hosts.error());
    auto jaeger = jaeger_of(parsed);
    if (!jaeger) return tl::unexpected(jaeger.error());
    auto node = node_of(parsed, collector->directory);
    if (!node) return tl::unexpected(node.error());
    auto alerts = alert_options(parsed);
    if (!alerts) return tl::unexpected(alerts.error());
    auto forward = forwarding_of(parsed);
    if (!forward) return tl::unexpected(forward.error());
    auto token = load_or_mint_token(collector->directory);
    if (!token) return tl::unexpected(token.error());
    ConsoleOptions out;
    out.alerts = std::move(*alerts);
    out.node = std::move(*node);
    out.supervisor = parsed.text("--up");
    out.config.collector = std::move(*collector);
    out.config.jaeger = std::move(*jaeger);
    out.config.access = parsed.has("--read-only") ? httpd::Access::read_only : httpd::Access::full;
    out.config.token = std::move(*token);
    out.config.fabric = parsed.text("--fabric", "default");
    out.config.forward = std::move(*forward);
    out.config.roaming = parsed.text("--roaming", console::World::kRoamingTypes);
    out.config.pages = pages_of(parsed);
    out.config.certificate_file = parsed.text("--tls-cert");
    out.config.key_file = parsed.text("--tls-key");
    out.config.hosts = std::move(*hosts);
    return out;
}

std::string ready_line(const cli::Parsed& parsed, const console::CollectorRecord& record, const std::string& token) {
    const std::string link = record.url + "/#token=" + token;
    if (parsed.has("--json")) {
        return cli::json_line({{"event", "ready"},
                               {"url", record.url},
                               {"link", link},
                               {"store", cli::json_text(record.store)},
                               {"pid", record.pid}});
    }
    return "console at " + link + "\nstores its data in " + record.store + "\n";
}

int run_console(const cli::Parsed& parsed) {
    auto options = parse_options(parsed);
    if (!options) return cli::fail_with(options.error());
    Loop loop;
    io::Runtime& runtime = loop.runtime();
    const std::string token = options->config.token;
    AlertHook hook(runtime, options->alerts);
    console::SupervisorSocket supervisor(runtime, options->supervisor);
    const auto console = console::Console::start(runtime, std::move(options->config), supervisor);
    if (!console) return cli::fail_with(console.error());
    console::Console& shown = **console;
    std::optional<ConsoleNode> own;
    if (options->node) own.emplace(loop, shown, std::move(*options->node), options->supervisor);
    io::raise_descriptor_limit();
    shown.start_feed([&] { return own ? own->as_seat() : local_seats(parsed.text("--node"), options->supervisor); });
    if (const auto begun = own ? own->begin() : base::Status{}; !begun) return cli::fail_with(begun.error());
    shown.on_alert([&hook](const console::AlertNotice& notice) { hook.tell(notice); });
    supervisor.start({&shown.input(), [&shown] { return shown.moment(); }, [&shown] { shown.changed(); }});
    runtime.on_signal(io::kEndSignals, [&](io::Signal) {
        if (own)
            own->leave([&loop] { loop.stop(); });
        else
            loop.stop();
    });
    io::Output output(runtime, io::kStdout);
    output.write(ready_line(parsed, shown.record(), token));
    if (output.broken())
        return cli::fail_with(io::system_error("standard output", "cannot be written", output.error()));
    const io::OrphanReaper orphans(runtime);
    loop.run();
    return 0;
}

}  // namespace

Command console_command() {
    const std::vector<cli::Flag> own = {
        {"--node", cli::Arity::one, "NAME", "ask through this node of this machine (default: the host's own)"},
        {"--roaming", cli::Arity::one, "LIST", "types whose nodes may be away without an alert",
         console::World::kRoamingTypes},
        {"--otlp-endpoint", cli::Arity::one, "URL", "pass the telemetry of all nodes on to this OTLP/HTTP receiver"},
        {"--mesh", cli::Arity::one, "MESH",
         "run a node of its own in this mesh, of type console, and ask through that"},
        {"--join", cli::Arity::one, "TOKEN|FILE",
         "likewise for a closed mesh; from grapevine invite --type console --observe"},
        {"--seed", cli::Arity::many, "TICKET",
         "a node through which it joins its mesh (default: its nodes on this machine, once there is one)"},
        {"--bind", cli::Arity::many, "IP:PORT", "where its node listens (default: 0.0.0.0:0 and [::]:0)"},
        {"--authority", cli::Arity::one, "ID",
         "its mesh is closed: its authority's public id, or file; needs a ticket"},
        {"--ticket", cli::Arity::many, "FILE",
         "an admission ticket for its closed mesh, or a visitor ticket for a mesh to watch"},
        {"--fabric", cli::Arity::one, "FABRIC", "the fabric's name", "default"},
        {"--up", cli::Arity::one, "DIR", "the run directory of the `grapevine up` to ask (default: the only one)"},
        {"--tls-cert", cli::Arity::one, "FILE", "speak HTTPS with this certificate chain, PEM; needs --tls-key"},
        {"--tls-key", cli::Arity::one, "FILE", "its key, PEM, readable by its owner alone (0600)"},
        {"--host", cli::Arity::many, "NAME", "a name by which it is reached; the first is in the link"},
        {"--jaeger", cli::Arity::one, "URL", "link each trace to this Jaeger instance (default: none)"},
        {"--read-only", cli::Arity::none, "", "nothing can be changed, with or without the token"},
        {"--assets", cli::Arity::one, "DIR", "the pages (default: those that came with the program)"},
        {"--json", cli::Arity::none, "", "report the start as a JSON object"}};
    return {
        .name = "console",
        .details =
            "Shows the whole mesh of this host's node, and the meshes that it may visit. It asks every node over the "
            "mesh, so the host's node must be allowed to observe, as that of `grapevine init` is. While it runs, it "
            "collects their telemetry; /metrics has the metrics of all, for Prometheus. It also receives OTLP on the "
            "same port. The printed link has the token for making changes; without it the pages are read-only. "
            "`grapevine up` starts one by itself.\n\n"
            "On a non-loopback address it needs --tls-cert and --tls-key, and viewing also requires the token.",
        .codes = "0 ended as asked, 1 failed, 2 usage, 5 denied",
        .flags = joined_flags(
            joined_flags(store_flags(kListen, "where to keep it (default: 'console' in the state directory)"), own),
            alert_flags()),
        .run = run_console};
}

}  // namespace grapevine::apps

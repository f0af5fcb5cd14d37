// `grapevine relay`: a relay for nodes that cannot reach each other directly.

#include <set>
#include <string>
#include <utility>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "api/toolkit/json.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/relay/relay_access.hpp"
#include "host/relay/relay_host.hpp"
#include "net/quic/quic_types.hpp"
#include "platform/files/fd.hpp"
#include "platform/log/output.hpp"
#include "platform/loop/orphans.hpp"
#include "platform/net/announced_addrs.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kRelayListen = "0.0.0.0:3340";  // As iroh-relay --dev.
constexpr std::size_t kListensMax = 8;
constexpr std::size_t kUrlsMax = 16;
// How long the relay waits for its clients to disconnect after it has announced a restart.
constexpr base::Duration kRestartPatience = std::chrono::seconds(2);

base::Status read_addresses(const cli::Parsed& parsed, host::RelayHostConfig& config) {
    std::vector<std::string> listen = parsed.list("--listen");
    if (listen.empty()) listen.emplace_back(kRelayListen);
    if (listen.size() > kListensMax) return base::invalid("--listen: at most " + std::to_string(kListensMax));
    for (const std::string& text : listen) {
        const auto address = base::SocketAddr::parse(text);
        if (!address) return base::invalid("--listen: " + address.error().message);
        config.listen.push_back(*address);
    }
    const std::vector<std::string> urls = parsed.list("--url");
    if (urls.size() > kUrlsMax) return base::invalid("--url: at most " + std::to_string(kUrlsMax));
    for (const std::string& text : urls) {
        auto url = wire::RelayUrl::parse(text);
        if (!url) return base::invalid("--url: " + url.error().message);
        config.server.urls.push_back(std::move(*url));
    }
    return {};
}

base::Status read_tls(const cli::Parsed& parsed, host::RelayHostConfig& config) {
    if (parsed.has("--tls-cert") != parsed.has("--tls-key"))
        return base::invalid(parsed.has("--tls-cert") ? "--tls-cert: needs --tls-key" : "--tls-key: needs --tls-cert");
    config.certificate_file = parsed.text("--tls-cert");
    config.key_file = parsed.text("--tls-key");
    return {};
}

base::Result<relay::ByteRate> read_rate(const cli::Parsed& parsed, std::string_view flag) {
    if (!parsed.has(flag)) return relay::ByteRate{};
    const auto bytes = base::parse_size(flag, parsed.text(flag));
    if (!bytes) return tl::unexpected(bytes.error());
    if (*bytes < wire::kRelayFrameMax)
        return base::invalid(std::string(flag) + ": must be 64KiB or more, the largest frame");
    return relay::ByteRate{*bytes, 0};
}

base::Status read_limits(const cli::Parsed& parsed, relay::RelayServerConfig& server) {
    const auto clients = base::parse_number("--clients", parsed.text("--clients", "16384"), 1, 1'000'000);
    const auto memory = base::parse_size("--queue-memory", parsed.text("--queue-memory", "64MiB"));
    const auto each = read_rate(parsed, "--client-rate");
    const auto all = read_rate(parsed, "--total-rate");
    if (!clients) return tl::unexpected(clients.error());
    if (!memory) return tl::unexpected(memory.error());
    if (!each) return tl::unexpected(each.error());
    if (!all) return tl::unexpected(all.error());
    server.clients_max = *clients;
    server.queued_bytes_max = *memory;
    server.client_rate = *each;
    server.total_rate = *all;
    return {};
}

base::Result<host::RelayHostConfig> read_options(const cli::Parsed& parsed) {
    host::RelayHostConfig config;
    if (const auto status = read_addresses(parsed, config); !status) return tl::unexpected(status.error());
    if (const auto status = read_tls(parsed, config); !status) return tl::unexpected(status.error());
    if (const auto status = read_limits(parsed, config.server); !status) return tl::unexpected(status.error());
    if (parsed.has("--access")) {
        auto access = read_relay_access(parsed.text("--access"));
        if (!access) return tl::unexpected(access.error());
        config.server.access = std::move(*access);
    }
    return config;
}

std::string scheme_of(const cli::Parsed& parsed) {
    return parsed.has("--tls-cert") ? "https://" : "http://";
}

// Without --url, derives the relay's URLs from its addresses. Nodes that learn of a relay from peers use it only if the
// relay knows its own URL.
void name_by_addresses(const cli::Parsed& parsed, host::RelayHost& host) {
    if (parsed.has("--url")) return;
    std::vector<wire::RelayUrl> urls;
    for (const base::SocketAddr& address : io::local_addrs(host.bound(), io::interface_addrs()))
        if (urls.size() < kUrlsMax) urls.push_back(*wire::RelayUrl::parse(scheme_of(parsed) + address.text()));
    host.server().set_urls(urls);
}

// Serves QUIC address discovery on its default port at each non-loopback address. Failure is not fatal.
void serve_default_discovery(host::RelayHost& host, io::Log& log) {
    std::set<base::SocketAddr> addresses;
    for (base::SocketAddr address : host.bound()) {
        address.port = quic::kAddressDiscoveryPort;
        if (!address.is_loopback()) addresses.insert(address);
    }
    for (const base::SocketAddr& address : addresses)
        if (const auto served = host.serve_discovery(address); !served)
            log.write(io::LogLevel::warn, "io.relay",
                      "no address discovery, so clients behind routers may stay relayed: %s",
                      served.error().message.c_str());
}

base::Status serve_discovery(const cli::Parsed& parsed, host::RelayHost& host, io::Log& log) {
    const std::vector<std::string> given = parsed.list("--discovery");
    if (given.empty()) serve_default_discovery(host, log);
    if (given.size() == 1 && given.front() == "off") return {};
    if (given.size() > kListensMax) return base::invalid("--discovery: at most " + std::to_string(kListensMax));
    for (const std::string& text : given) {
        const auto address = base::SocketAddr::parse(text);
        if (!address) return base::invalid("--discovery: " + address.error().message);
        if (const auto served = host.serve_discovery(*address); !served) return served;
    }
    return {};
}

std::string relay_ready_line(const cli::Parsed& parsed, const host::RelayHost& host) {
    const std::string scheme = scheme_of(parsed);
    if (parsed.has("--json")) {
        boost::json::array urls;
        for (const base::SocketAddr& address : host.bound())
            urls.emplace_back(scheme + address.text() + '/');
        boost::json::array discovery;
        for (const base::SocketAddr& address : host.discovery_bound())
            discovery.emplace_back(address.text());
        return cli::json_line({{"event", "ready"},
                               {"urls", std::move(urls)},
                               {"discovery", std::move(discovery)},
                               {"pid", io::process_id()}});
    }
    std::string text;
    for (const base::SocketAddr& address : host.bound())
        text += "relay at " + scheme + address.text() + "/\n";
    for (const base::SocketAddr& address : host.discovery_bound())
        text += "address discovery at " + address.text() + " (UDP)\n";
    return text;
}

void reload_access(const cli::Parsed& parsed, host::RelayHost& host, io::Log& log) {
    if (!parsed.has("--access")) return;
    auto access = read_relay_access(parsed.text("--access"));
    if (access)
        host.set_access(std::move(*access));
    else
        log.write(io::LogLevel::error, "io.relay", "the previous access list still applies: %s",
                  access.error().message.c_str());
}

int run_relay(const cli::Parsed& parsed) {
    io::raise_descriptor_limit();
    auto config = read_options(parsed);
    if (!config) return cli::fail_with(config.error());
    io::Runtime runtime;
    auto started = host::RelayHost::start(runtime, std::move(*config));
    if (!started) return cli::fail_with(started.error());
    host::RelayHost& host = **started;
    if (const auto served = serve_discovery(parsed, host, runtime.log()); !served)
        return cli::fail_with(served.error());
    name_by_addresses(parsed, host);
    // At boot, the machine may get its addresses only after the relay has started.
    const io::InterfaceWatch interfaces(runtime, [&] { name_by_addresses(parsed, host); });
    bool ending = false;
    runtime.on_signal(io::kEndSignals, [&](io::Signal signal) {
        if (signal == io::Signal::hangup) {
            host.refresh_certificate();
            return reload_access(parsed, host, runtime.log());
        }
        if (std::exchange(ending, true)) return runtime.stop();
        host.restart(kRestartPatience, [&runtime] { runtime.stop(); });
    });
    io::Output output(runtime, io::kStdout);
    output.write(relay_ready_line(parsed, host));
    if (output.broken())
        return cli::fail_with(io::system_error("standard output", "cannot be written", output.error()));
    const io::OrphanReaper orphans(runtime);
    runtime.run();
    return 0;
}

}  // namespace

Command relay_command() {
    return {
        .name = "relay",
        .summary = "forward datagrams between nodes that cannot reach each other (iroh's relay protocol)",
        .details =
            "Serves until SIGTERM or Ctrl-C, and then tells its clients to come back. Everyone who reaches it may "
            "use it unless --access names a file. Each line of that file is the public key of a node, or `token "
            "WORD` for clients that present this token; SIGHUP reads the file again. A new certificate is noticed "
            "without a signal. /metrics has the counters, /healthz says ok while the certificate is valid.",
        .codes = "0 ended as asked, 1 failed, 2 usage, 5 denied",
        .flags =
            {{"--listen", cli::Arity::many, "ADDR:PORT", "where to listen; port 0 chooses", kRelayListen},
             {"--url", cli::Arity::many, "URL",
              "the URL by which clients know this relay, if not by an address of this machine "
              "(docs/reference/relay.md)"},
             {"--discovery", cli::Arity::many, "ADDR:PORT",
              "where to tell clients their address, over UDP, or off (default: port 7842 of each --listen but "
              "loopback)"},
             {"--tls-cert", cli::Arity::one, "FILE", "speak TLS with this certificate chain, PEM; needs --tls-key"},
             {"--tls-key", cli::Arity::one, "FILE", "its key, PEM, readable by its owner alone (0600)"},
             {"--access", cli::Arity::one, "FILE", "who may use it, readable by its owner alone (default: everyone)"},
             {"--clients", cli::Arity::one, "N", "the maximum number of connections", "16384"},
             {"--client-rate", cli::Arity::one, "SIZE", "bytes that one client may send in a second (default: any)"},
             {"--total-rate", cli::Arity::one, "SIZE", "bytes that all may send in a second (default: any)"},
             {"--queue-memory", cli::Arity::one, "SIZE", "total buffer space for clients that read slowly", "64MiB"},
             {"--json", cli::Arity::none, "", "report the start as a JSON object"}},
        .run = run_relay};
}

}  // namespace grapevine::apps

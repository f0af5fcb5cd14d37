#include "cli/streams/app_endpoint.hpp"

#include "api/cpp/convert.hpp"
#include "api/toolkit/json.hpp"
#include "base/ed25519.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "net/wire/addr.hpp"
#include "platform/files/key_file.hpp"
#include "platform/log/stream_writer.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::uint64_t kCloseCodeMax = (1ULL << 62U) - 1;  // RFC 9000 section 16: a variable-length integer.
constexpr std::size_t kCloseReasonMax = 256;
constexpr std::size_t kAlpnMax = 255;

base::Status check_alpn(const std::string& alpn) {
    if (alpn.empty() || alpn.size() > kAlpnMax)
        return base::invalid("--alpn: must have 1 to " + std::to_string(kAlpnMax) + " bytes");
    return {};
}

}  // namespace

std::vector<cli::Flag> endpoint_flags() {
    return {{"--key", cli::Arity::one, "FILE", "the key file, created if missing (default: a fresh one, not kept)"},
            {"--bind", cli::Arity::many, "ADDR", "IP:PORT or [IP6]:PORT (default 0.0.0.0:0 and [::]:0)"},
            {"--relay", cli::Arity::many, "URL", "a relay through which others reach this endpoint"},
            {"--relay-ca", cli::Arity::one, "FILE",
             "CA certificates for relays, in PEM (default: the system's authorities)"}};
}

std::vector<cli::Flag> app_flags() {
    std::vector<cli::Flag> flags = joined_flags(
        {{"--alpn", cli::Arity::one, "NAME", "the application protocol (default grapevine/echo/1)"}}, endpoint_flags());
    return joined_flags(std::move(flags),
                        {{"--close-code", cli::Arity::one, "N", "application code to close with (default 0)"},
                         {"--close-reason", cli::Arity::one, "TEXT", "reason to close with, at most 256 bytes"}});
}

base::Result<EndpointSettings> app_settings(const cli::Parsed& parsed) {
    EndpointSettings settings;
    for (const std::string& text : parsed.list("--bind")) {
        const auto addr = wire::parse_bind(text);
        if (!addr) return base::invalid("--bind: " + addr.error().message);
        settings.bind.push_back(*addr);
    }
    settings.relays = parsed.list("--relay");
    settings.relay_ca = parsed.text("--relay-ca");
    settings.key_file = parsed.text("--key");
    settings.alpn = parsed.text("--alpn", kDefaultAlpn);
    settings.close.reason = parsed.text("--close-reason");
    const auto code = base::parse_number("--close-code", parsed.text("--close-code", "0"), 0, kCloseCodeMax);
    if (!code) return tl::unexpected(code.error());
    settings.close.code = *code;
    if (const auto checked = check_alpn(settings.alpn); !checked) return tl::unexpected(checked.error());
    if (settings.close.reason.size() > kCloseReasonMax)
        return base::invalid("--close-reason: longer than " + std::to_string(kCloseReasonMax) + " bytes");
    return settings;
}

base::Result<std::unique_ptr<host::Host>> start_app_host(io::Runtime& runtime, const EndpointSettings& settings,
                                                         host::HostListener& listener) {
    auto key = settings.key_file.empty() ? base::Result<base::SecretKey>(base::SecretKey::generate())
                                         : io::load_or_mint_key(settings.key_file);
    if (!key) return tl::unexpected(key.error());
    host::HostConfig config;
    config.bind = settings.bind;
    if (const auto set = set_relays(config, settings.relays, settings.relay_ca); !set)
        return tl::unexpected(set.error());
    config.stack.quic.alpns = {settings.alpn};
    config.stack.gossip = false;
    return host::Host::start(runtime, config, *key, listener);
}

void report_closed(const quic::CloseReason& reason) {
    io::LineWriter writer(io::kStderr);
    // The line is dropped if it cannot be written.
    static_cast<void>(writer.write(cli::json_line({{"event", "closed"},
                                                   {"code", reason.code},
                                                   {"reason", cli::json_text(reason.text)},
                                                   {"cause", cli::json_text(quic::name(reason.cause))}})));
}

std::string endpoint_ready_line(const std::string& id, const std::string& ticket,
                                const std::vector<std::string>& addrs) {
    return cli::json_line({{"event", "ready"}, {"id", id}, {"ticket", ticket}, {"addrs", cli::json_texts(addrs)}});
}

std::string endpoint_ready_line(const host::Host& host) {
    std::vector<std::string> addrs;
    for (const base::SocketAddr& addr : host.addrs())
        addrs.push_back(addr.text());
    return endpoint_ready_line(host.stack().id().hex(), wire::ticket_text(host.stack().addr()), addrs);
}

std::size_t StreamSender::pump() {
    if (finished_ || (pending_.empty() && !finishing_)) return 0;
    const auto written = host_.stack().write(connection_, stream_, pending_, finishing_);
    const std::size_t taken = written ? *written : pending_.size();
    pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(taken));
    finished_ = !written || (finishing_ && pending_.empty());
    host_.touch();
    return taken;
}

}  // namespace grapevine::apps

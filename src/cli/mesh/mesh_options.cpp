#include "cli/mesh/mesh_options.hpp"

#include <chrono>
#include <filesystem>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "host/files/admission_files.hpp"
#include "net/wire/addr.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"
#include "services/admission/core/authority.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::apps {
namespace {

constexpr base::DurationRange kLifetimes{std::chrono::minutes(1), std::chrono::hours(24 * kLifetimeDaysMax)};

}  // namespace

base::WallTime wall_now() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return {static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(now).count())};
}

base::Result<std::uint64_t> expiry_of(const cli::Parsed& parsed, base::WallTime wall) {
    if (parsed.has("--for") == parsed.has("--until"))
        return base::invalid("--for, --until: one of them is required: every ticket expires");
    if (parsed.has("--for")) {
        const auto time = base::parse_duration("--for", parsed.text("--for"), kLifetimes);
        if (!time) return tl::unexpected(time.error());
        return wall.unix_ms / 1000 + static_cast<std::uint64_t>(*time / std::chrono::seconds(1));
    }
    auto until = admission::parse_utc(parsed.text("--until"));
    if (!until) return base::invalid("--until: " + until.error().message);
    return until;
}

base::Result<host::Authority> authority_of(const cli::Parsed& parsed) {
    if (!parsed.has("--authority"))
        return base::invalid("--authority: is required: the file that 'grapevine mesh create' wrote");
    auto authority = host::read_authority_file(parsed.text("--authority"));
    if (authority && parsed.has("--mesh")) authority->mesh = parsed.text("--mesh");
    return authority;
}

std::vector<wire::TopicGrant> topic_grants_of(const cli::Parsed& parsed) {
    std::vector<wire::TopicGrant> topics;
    for (const wire::TopicRight right : wire::kTopicRights)
        for (const std::string& pattern : parsed.list("--" + std::string(wire::name(right))))
            topics.push_back({right, pattern});
    return topics;
}

std::optional<wire::Control> control_of(const cli::Parsed& parsed) {
    if (parsed.has("--no-control")) return wire::Control::none;
    if (parsed.has("--manage")) return wire::Control::manage;
    return parsed.has("--observe") ? std::optional(wire::Control::observe) : std::nullopt;
}

void add_topic_grants(const cli::Parsed& parsed, boost::json::object& request) {
    for (const wire::TopicRight right : wire::kTopicRights)
        if (const std::string flag = "--" + std::string(wire::name(right)); parsed.has(flag))
            request[wire::name(right)] = cli::json_texts(parsed.list(flag));
}

// With these defaults, all issuers may be offline for two weeks, and a member may be for three and a half months.
std::vector<cli::Flag> certificate_flags() {
    return {{"--ticket-life", cli::Arity::one, "TIME",
             "the lifetime of the issuer's tickets, which are renewed before half of it has passed", "30d"},
            {"--grace", cli::Arity::one, "TIME", "how long an expired ticket can still be renewed", "90d"}};
}

base::Result<wire::IssuerCertificate> certificate_of(const cli::Parsed& parsed, std::string_view lasts) {
    using std::chrono::seconds;
    constexpr seconds kPeriodMax(wire::kIssuerPeriodMaxS), kLifeMin(wire::kTicketLifeMinS);
    const auto valid = base::parse_duration(lasts, parsed.text(lasts, kCertificateLife), {kLifeMin, kLifetimes.most});
    const auto life =
        base::parse_duration("--ticket-life", parsed.text("--ticket-life", "30d"), {kLifeMin, kPeriodMax});
    const auto grace = base::parse_duration("--grace", parsed.text("--grace", "90d"), {{}, kPeriodMax});
    for (const auto* time : {&valid, &life, &grace})
        if (!*time) return tl::unexpected(time->error());
    const auto in_seconds = [](base::Duration time) { return static_cast<std::uint64_t>(time / seconds(1)); };
    const std::uint64_t now_s = wall_now().unix_ms / 1000;
    return wire::IssuerCertificate{{},
                                   {},
                                   {{}, wire::all_topics(), wire::Control::manage},
                                   now_s,
                                   now_s + in_seconds(*valid),
                                   in_seconds(*life),
                                   in_seconds(*grace)};
}

base::Result<base::EndpointId> parse_node_id(std::string_view flag, std::string_view text) {
    if (text.starts_with("endpoint")) {
        const auto ticket = wire::parse_ticket(text);
        if (!ticket) return base::invalid(std::string(flag) + ": " + ticket.error().message);
        return ticket->id;
    }
    auto id = base::EndpointId::parse(text);
    if (!id) return base::invalid(std::string(flag) + ": " + id.error().message);
    return id;
}

base::Result<base::EndpointId> parse_authority_id(std::string_view flag, const std::string& text) {
    if (auto id = base::EndpointId::parse(text)) return id;
    std::error_code error;
    if (!std::filesystem::exists(text, error)) {
        return base::invalid(std::string(flag) + ": '" + base::printable(text) +
                             "' is neither an authority's id nor its file");
    }
    const auto authority = host::read_authority_file(text);
    if (!authority) return tl::unexpected(authority.error());
    return authority->key.id();
}

namespace {

base::Result<host::Authority> load_or_create_authority(const std::filesystem::path& path, const std::string& mesh) {
    auto authority = host::read_authority_file(path);
    if (authority || authority.error().code != base::ErrorCode::not_found) return authority;
    host::Authority fresh{mesh, base::SecretKey::generate()};
    if (const auto made = host::create_authority_file(path, fresh); !made) return tl::unexpected(made.error());
    return fresh;
}

base::Result<std::filesystem::path> admit_data_dir(const host::Authority& authority, const std::filesystem::path& dir,
                                                   wire::AdmissionUse use, wire::Control control) {
    if (const auto made = io::make_private_dir("data directory", dir); !made) return tl::unexpected(made.error());
    const auto key = io::load_or_mint_key(dir / "key");
    if (!key) return tl::unexpected(key.error());
    const base::WallTime wall = wall_now();
    wire::AdmissionTicket ticket;
    ticket.mesh = authority.mesh;
    ticket.node = key->id();
    ticket.use = use;
    ticket.topics = wire::all_topics();
    ticket.control = control;
    ticket.expires_unix_s = wall.unix_ms / 1000 + kClusterTicketDays * 86'400;
    const auto made = admission::make_ticket(authority.key, std::move(ticket), wall);
    if (!made) return tl::unexpected(made.error());
    const bool member = use == wire::AdmissionUse::member;
    std::filesystem::path file = dir / (member ? "admission" : "visit-" + authority.mesh);
    if (const auto written = host::write_ticket_file(file, *made); !written) return tl::unexpected(written.error());
    return file;
}

}  // namespace

base::Result<Admitted> admit_to(const std::filesystem::path& run_dir, const std::string& mesh,
                                const std::filesystem::path& data_dir, wire::AdmissionUse use, wire::Control control) {
    const auto authority = load_or_create_authority(run_dir / (mesh + ".authority"), mesh);
    if (!authority) return tl::unexpected(authority.error());
    auto ticket = admit_data_dir(*authority, data_dir, use, control);
    if (!ticket) return tl::unexpected(ticket.error());
    return Admitted{authority->key.id().hex(), std::move(*ticket)};
}

std::vector<std::string> split_commas(std::string_view text) {
    std::vector<std::string> items;
    while (!text.empty())
        items.emplace_back(base::take_until(text, ','));
    return items;
}

}  // namespace grapevine::apps

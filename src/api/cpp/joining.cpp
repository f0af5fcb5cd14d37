#include "api/cpp/joining.hpp"

#include <algorithm>

#include "api/cpp/node_main_settings.hpp"
#include "api/cpp/node_start.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/wire/postcard.hpp"
#include "host/discovery/discovery.hpp"
#include "host/files/admission_files.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/services.hpp"
#include "host/stack/state/copied_files.hpp"
#include "platform/files/ascii_file.hpp"
#include "platform/files/files.hpp"
#include "platform/loop/task.hpp"
#include "platform/process/process.hpp"
#include "services/admission/core/calendar.hpp"
#include "services/forward/saved_rules.hpp"

namespace grapevine {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kTokenFileMax = 4096;
// A shorter timeout for a token that seems expired. It is still tried, because this host's clock may be wrong.
constexpr base::Duration kExpiredTokenWait = std::chrono::seconds(3);

tl::unexpected<JoinError> join_fails(base::Error error, JoinFault fault = JoinFault::other) {
    return tl::unexpected(JoinError{fault, std::move(error)});
}

std::vector<fs::path> entries_of(const fs::path& directory) {
    std::error_code ignored;
    return {fs::directory_iterator(directory, ignored), fs::directory_iterator()};
}

bool has_any(const fs::path& directory, std::initializer_list<std::string_view> names) {
    std::error_code ignored;
    return std::ranges::any_of(names, [&](std::string_view name) { return fs::exists(directory / name, ignored); });
}

// Other programs may write to the same directory.
bool is_made_by_node(const fs::path& entry) {
    const std::string name(stack::original_of(entry.filename().string()));
    return std::ranges::count(services::kStores, name) > 0 || name.starts_with("events.state") ||
           name == services::forward::kRulesFile ||
           std::ranges::count(
               std::array<std::string_view, 6>{"key", "lock", "network", "events", "audit.log", stack::kTicketFile},
               name) > 0;
}

tl::unexpected<JoinError> token_is_refused(const wire::TicketAnswer& answer, const wire::Invitation& invitation) {
    const auto refuse = [](const std::string& why, JoinFault fault) {
        return join_fails({base::ErrorCode::denied, "token: " + why + "; 'grapevine invite' prints a new one"}, fault);
    };
    switch (answer.verdict) {
        case wire::Verdict::used_up:
            return refuse("is used up: it has admitted as many nodes as it allows", JoinFault::used_up);
        case wire::Verdict::expired:
            return refuse("has expired, at " + admission::utc_text(invitation.expires_unix_s), JoinFault::expired);
        case wire::Verdict::withdrawn: return refuse("was withdrawn", JoinFault::withdrawn);
        case wire::Verdict::removed:
            return refuse("is older than this node's removal, or than the last change of its rights", JoinFault::other);
        case wire::Verdict::unknown:
            return refuse("is not known to its issuer, which may have been restored from a backup", JoinFault::other);
        default: return join_fails({base::ErrorCode::failed, "token: gave no ticket: " + answer.text});
    }
}

// Requests a ticket from the issuer until it answers or the timeout expires.
class Applicant final : private host::HostListener {
public:
    tl::expected<wire::SignedTicket, JoinError> run(const NodeOptions& options, const wire::JoinToken& token,
                                                    const base::SecretKey& key) {
        const wire::Invitation& invitation = token.invitation.value;
        runtime_.log().set_filter(*telemetry::Filter::parse("off"));
        const auto config = config_of(options, token, key);
        auto host = config ? host::Host::start(runtime_, *config, key, *this) : tl::unexpected(config.error());
        if (!host) return join_fails(host.error());
        host_ = std::move(*host);
        discovery_.emplace(*host_, key, host::DiscoveryConfig{options.mesh});
        const bool has_expired = admission::has_expired(invitation.expires_unix_s, runtime_.wall_now());
        const base::Duration wait =
            std::min<base::Duration>(options.join_timeout, has_expired ? kExpiredTokenWait : base::Duration::max());
        io::Task timer;
        timer.after(runtime_, wait, {}, [this] { runtime_.stop(); });
        host_->touch();
        runtime_.run();
        timer.cancel();
        if (auto ticket = wire::read_ticket(services().admission.own_ticket())) return std::move(*ticket);
        if (const auto& refusal = services().renewal.refusal()) return token_is_refused(*refusal, invitation);
        if (has_expired) return token_is_refused({wire::Verdict::expired}, invitation);
        return join_fails(
            {base::ErrorCode::failed, "token: its issuer has not answered within " + base::written(wait) + troubles() +
                                          "; once it is back the same token works, unless it was removed"},
            JoinFault::no_answer);
    }

private:
    base::Result<host::HostConfig> config_of(const NodeOptions& options, const wire::JoinToken& token,
                                             const base::SecretKey& key) {
        auto config = host_config(options, runtime_.wall_now().unix_ms);
        if (!config) return config;
        config->serve_relay = false;
        config->dns_name.reset();
        config->events_dir.clear();
        config->stack.topics = {};
        stack::MeshConfig& mesh = *config->stack.mesh;
        mesh.seeds = {{token.invitation.issuer, token.invitation.value.addrs}};
        mesh.fabric_seeds.clear();
        mesh.started_unix_ms += static_cast<std::uint64_t>(options.clock_offset.count());
        mesh.admission.authority = token.invitation.value.authority;
        mesh.admission.application = wire::sign_application(token, key.id(), services::host_name_from(io::host_name()));
        return config;
    }

    stack::Services& services() { return *host_->stack().services(); }

    // Leaves gracefully, so that the issuer need not wait for the connections to time out.
    void on_event(stack::Event& event) override {
        if (std::holds_alternative<stack::Left>(event)) return runtime_.stop();
        if (discovery_) discovery_->on_event(event);
        if (host_ && (!services().admission.own_ticket().empty() || services().renewal.refusal())) host_->leave();
    }

    std::string troubles() {
        for (const stack::SeedRow& seed : host_->stack().seeds(runtime_.now()))
            if (seed.state == stack::SeedState::wrong_key) return ": another node answers at its address";
        std::string text = ": it may be off, or out of reach from here";
        for (const host::RelayRow& relay : host_->relays().rows())
            if (!relay.error.empty()) return text + " (relay " + relay.url.text + ": " + relay.error + ")";
        return text;
    }

    io::Runtime runtime_;
    std::unique_ptr<host::Host> host_;
    std::optional<host::Discovery> discovery_;  // Resolves the issuer's DNS name.
};

// Whether this node needs a new token to rejoin its mesh.
bool is_shut_out(const fs::path& data_dir, const wire::SignedTicket& ticket) {
    const base::WallTime now{
        static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1))};
    if (admission::has_expired(admission::lapses_unix_s(ticket.value), now)) return true;
    const auto stored = services::decode_stored_records(
        stack::read_stored(host::DirectoryFiles(data_dir), services::kRecordsStore).value_or(base::Bytes()));
    admission::Records records;
    for (const auto& [learned, envelope] : stored.value_or(services::StoredRecords{}))
        if (auto record = wire::read_record(envelope)) (void)records.add(std::move(*record), learned, now);
    const wire::SignedRecord* record = records.voiding(ticket.authority, ticket.value);
    return record != nullptr && !wire::is_replacement(*record);
}

base::Result<NodeOptions> options_by(NodeOptions options, const wire::SignedInvitation& signed_invitation) {
    const wire::Invitation& invitation = signed_invitation.value;
    if (!options.mesh.empty() && options.mesh != invitation.mesh)
        return base::invalid("token: is for mesh '" + invitation.mesh + "', not '" + base::printable(options.mesh) +
                             "'");
    if (!options.type.empty() && options.type != invitation.type)
        return base::invalid("token: is for type '" + invitation.type + "', not '" + base::printable(options.type) +
                             "'");
    options.token.clear();
    options.mesh = invitation.mesh;
    options.type = invitation.type;
    if (options.authority.empty()) options.authority = invitation.authority.hex();
    const std::string seed = wire::ticket_text({signed_invitation.issuer, invitation.addrs});
    if (std::ranges::count(options.seeds, seed) == 0) options.seeds.push_back(seed);
    return options;
}

// Fails unless the node would start with a ticket from this invitation. After a change of authority, its present ticket
// or its settings may still be of the former one.
base::Status check_same_mesh(const NodeOptions& given, const base::Result<wire::SignedTicket>& kept,
                             const wire::Invitation& invitation) {
    if (kept && kept->value.mesh != invitation.mesh) return tl::unexpected(is_data_dir_in_use(given.data_dir));
    const host::DirectoryFiles files(given.data_dir);
    const auto config =
        stack::admission_config({invitation.mesh, invitation.type, given.authority, given.second_authority}, &files, {},
                                [](const std::string&) {});
    if (!config)
        return base::invalid(io::file_subject("data directory", given.data_dir) +
                             ": its node cannot start; 'grapevine node' says why");
    if (config->authority == invitation.authority || config->second_authority == invitation.authority) return {};
    base::Error in_use = is_data_dir_in_use(given.data_dir);
    if (config->authority)
        in_use.message = "the token is of authority " + invitation.authority.short_hex() + ", but this node trusts " +
                         config->authority->short_hex() + "; " + in_use.message;
    return tl::unexpected(in_use);
}

tl::expected<Joined, JoinError> join_in_data_dir(NodeOptions given, const wire::JoinToken& token) {
    const fs::path path = given.data_dir;
    const wire::Invitation& invitation = token.invitation.value;
    host::DirectoryFiles files(path);
    const auto kept = stack::read_saved_ticket(files);
    const bool is_this_token =
        kept && kept->value.issuance && kept->value.issuance->invitation == wire::first_eight(invitation.key.view());
    if (is_inhabited(path) && !is_this_token)
        if (const auto same = check_same_mesh(given, kept, invitation); !same) return join_fails(same.error());
    if (is_inhabited(path)) given.type.clear();  // The token may change it.
    auto options = options_by(given, token.invitation);
    if (!options) return join_fails(options.error());
    std::optional<DataDirDraft> draft(path);
    const auto data_dir = host::DataDir::open(path);
    // Another process uses the directory, so do not roll it back.
    if (!data_dir && data_dir.error().code == base::ErrorCode::busy) draft->keep();
    const auto key = data_dir ? data_dir->load_or_mint_key() : tl::unexpected(data_dir.error());
    if (!key) return join_fails(key.error());
    if (kept) draft->keep();
    if (kept && kept->value.is_issuers_own())
        return join_fails(
            {base::ErrorCode::denied, "token: this node is an issuer, and needs none; 'grapevine node' starts it"});
    if (is_this_token && !is_shut_out(path, *kept)) return Joined{std::move(*options), *key, false};
    const auto ticket = Applicant().run(*options, token, *key);
    if (ticket || ticket.error().fault == JoinFault::no_answer) draft->keep();
    draft.reset();  // Roll back while the directory is still locked.
    if (!ticket) return tl::unexpected(ticket.error());
    if (kept && !ticket->value.is_issuers_own() && ticket->value.decided() < kept->value.decided())
        return token_is_refused({wire::Verdict::removed}, invitation);
    if (const auto written = stack::save_ticket(files, *ticket); !written) return join_fails(written.error());
    return Joined{std::move(*options), *key, true, ticket->value.is_issuers_own()};
}

}  // namespace

base::Result<std::string> read_token(const std::string& given) {
    std::error_code ignored;
    const bool is_file = given == "-" || given.find_first_of("/.") != std::string::npos || fs::exists(given, ignored);
    if (given.empty() || !is_file || base::trimmed(given).starts_with(wire::kJoinTokenPrefix)) return given;
    auto text = io::read_ascii_file("token file", given == "-" ? "/dev/stdin" : given, kTokenFileMax);
    if (text && base::trimmed(*text).empty())
        return base::invalid(io::file_subject("token file", given) + ": is empty");
    return text;
}

tl::expected<Joined, JoinError> join_mesh(const NodeOptions& given) {
    const auto token = wire::parse_token(given.token);
    if (!token)
        return join_fails(
            {base::ErrorCode::invalid, token.error().message},
            token.error().fault == wire::TokenFault::cut_short ? JoinFault::cut_short : JoinFault::mistyped);
    if (!given.data_dir.empty()) return join_in_data_dir(given, *token);
    auto options = options_by(given, token->invitation);
    if (!options) return join_fails(options.error());
    options->leaf = options->leaf.value_or(can_be_leaf(*options));
    const auto key = base::SecretKey::generate();
    const auto ticket = Applicant().run(*options, *token, key);
    if (!ticket) return tl::unexpected(ticket.error());
    if (ticket->value.is_issuers_own()) options->leaf = false;
    options->tickets.push_back(wire::admission_text(*ticket));
    return Joined{std::move(*options), key};
}

bool can_be_leaf(const NodeOptions& options) {
    return options.type != wire::kGatewayType && options.events.keep.empty() && !options.serve_relay;
}

bool is_inhabited(const fs::path& data_dir) {
    return has_any(data_dir, {cli::kKeptSettingsFile, stack::kTicketFile, "network", "events"});
}

std::optional<base::EndpointId> unfinished_authority(const fs::path& data_dir) {
    if (has_any(data_dir, {cli::kKeptSettingsFile, services::kRosterStore, "network", "events"})) return std::nullopt;
    const auto ticket = host::read_ticket_file(data_dir / stack::kTicketFile);
    return ticket && ticket->value.is_issuers_own() ? std::optional(ticket->authority) : std::nullopt;
}

base::Error is_data_dir_in_use(const fs::path& data_dir) {
    const auto ticket = host::read_ticket_file(data_dir / stack::kTicketFile);
    return {base::ErrorCode::busy, io::file_subject("data directory", data_dir) + ": a node" +
                                       (ticket ? " of mesh " + ticket->value.mesh : "") +
                                       " already uses it, so nothing was changed. 'grapevine node' or the host's "
                                       "service starts it, and its settings are in " +
                                       cli::kKeptSettingsFile + " there. A second node needs another --data-dir"};
}

DataDirDraft::DataDirDraft(fs::path path) : path_(std::move(path)), before_(entries_of(path_)) {
    std::error_code error;
    existed_ = fs::exists(path_, error) || error;
}

DataDirDraft::~DataDirDraft() {
    if (path_.empty()) return;
    std::error_code ignored;
    for (const fs::path& entry : entries_of(path_))
        if (std::ranges::count(before_, entry) == 0 && is_made_by_node(entry)) fs::remove_all(entry, ignored);
    if (!existed_) fs::remove(path_, ignored);
}

}  // namespace grapevine

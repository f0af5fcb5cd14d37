#include "host/stack/state/saved_admission.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/encoding.hpp"
#include "base/verification_memo.hpp"
#include "host/stack/state/copied_files.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/core/examination.hpp"
#include "services/admission/core/issuer.hpp"
#include "services/admission/mesh_admission.hpp"
#include "services/admission/store.hpp"

namespace grapevine::stack {

namespace {

constexpr std::string_view kTicketKind = "ticket file";
constexpr std::string_view kVisitPrefix = "visit-";  // Followed by the name of a mesh.

template <typename T>
std::optional<T> kept_value(base::Result<T> value, const Warn& warn) {
    if (value) return std::move(*value);
    if (value.error().code != base::ErrorCode::not_found) warn(value.error().message + "; ignored");
    return std::nullopt;
}

// The configured tickets: those for our mesh, at most one per authority, and those for other meshes, by mesh name.
struct Configured {
    std::vector<wire::SignedTicket> own;
    std::map<std::string, wire::SignedTicket> visits;
};

base::Result<Configured> configured_tickets(const AdmissionSettings& settings) {
    Configured configured;
    for (const std::string& text : settings.tickets) {
        auto ticket = wire::parse_admission_text(text);
        if (!ticket) return tl::unexpected(ticket.error());
        const std::string mesh = ticket->value.mesh;
        const bool own = mesh == settings.mesh;
        const bool twice = own ? std::any_of(configured.own.begin(), configured.own.end(),
                                             [&](const auto& other) { return other.authority == ticket->authority; })
                               : configured.visits.contains(mesh);
        if (twice) return base::invalid("--ticket: two tickets for mesh '" + mesh + "'");
        if (own)
            configured.own.push_back(std::move(*ticket));
        else
            configured.visits.emplace(mesh, std::move(*ticket));
    }
    return configured;
}

// The mesh and the authority in a ticket mean nothing unless its signature holds.
base::Result<wire::SignedTicket> read_intact_ticket(const Files& files) {
    auto ticket = read_saved_ticket(files);
    if (!ticket || wire::open_ticket(ticket->envelope)) return ticket;
    return base::invalid(files.subject({kTicketKind, kTicketFile}) + ": its signature is wrong");
}

std::string with_copy(std::string_view name) {
    return "'" + std::string(name) + "' and '" + copy_of(name) + "'";
}

// If the trust file is damaged, the settings may name an authority that was distrusted. That of the ticket never is.
// Where neither file tells, the node does not start, because a guess could let strangers in.
base::Result<Trust> trust_now(const Trust& configured, const std::string& mesh, const Files* kept, const Warn& warn) {
    if (kept == nullptr) return configured;
    const auto told = read_trust(*kept);
    if (told && told->mesh == mesh && told->configured.has_authorities_of(configured)) return told->now;
    const bool is_damaged = !told && told.error().code != base::ErrorCode::not_found;
    if (is_damaged && told.error().code != base::ErrorCode::invalid) return tl::unexpected(told.error());
    if (configured.authority && !is_damaged) return configured;
    const auto ticket = read_intact_ticket(*kept);
    if (ticket && ticket->value.mesh == mesh) {
        if (is_damaged)
            warn(told.error().message + "; only the authority of this node's ticket is trusted");
        else
            warn("no authority is set, but this node has a ticket; mesh '" + mesh + "' stays closed under authority " +
                 ticket->authority.short_hex() + ". To open it, delete the files " + with_copy(kTicketFile));
        return Trust{ticket->authority};
    }
    if (!ticket && ticket.error().code != base::ErrorCode::not_found && ticket.error().code != base::ErrorCode::invalid)
        return tl::unexpected(ticket.error());
    if (is_damaged)
        return base::invalid(told.error().message +
                             "; without a saved ticket either, this node cannot tell whom to trust. Name the mesh's "
                             "present authority in its settings, or both during a change, and then delete the files " +
                             with_copy(kTrustFile.name));
    if (ticket || ticket.error().code == base::ErrorCode::not_found) return configured;
    return base::invalid(ticket.error().message + "; no authority is set, so this node would open mesh '" + mesh +
                         "'. Name the authority with --authority, or to open the mesh, delete the files " +
                         with_copy(kTicketFile));
}

// Orders tickets by validity, then by when their rights were decided, and then by expiry.
class Preference {
public:
    Preference(std::string type, base::WallTime wall) : type_(std::move(type)), wall_(wall) {}

    bool operator()(const wire::SignedTicket& a, const wire::SignedTicket& b) { return rank(a) < rank(b); }

private:
    std::tuple<bool, wire::DecisionTimes, std::uint64_t> rank(const wire::SignedTicket& ticket) {
        return {holds(ticket), ticket.value.decided(), ticket.value.expires_unix_s};
    }

    bool holds(const wire::SignedTicket& ticket) {
        const admission::Applicant applicant{ticket.value.node, ticket.value.use, type_, ticket.envelope};
        const admission::Rules rules{ticket.value.mesh, ticket.authority};
        return admission::examine(rules, applicant, wall_, memo_).has_value();
    }

    std::string type_;
    base::WallTime wall_;
    base::VerificationMemo memo_{16};
};

// Chooses this node's ticket, and makes the authority that signed it the first one.
void choose_own(const std::string& mesh, std::vector<wire::SignedTicket> candidates,
                const std::optional<wire::SignedTicket>& kept, Preference& preference, node::AdmissionConfig& config) {
    const auto counts = [&](const base::EndpointId& authority) {
        return authority == config.authority || authority == config.second_authority;
    };
    const bool of_this_node =
        kept && kept->value.mesh == mesh && (candidates.empty() || candidates.front().value.node == kept->value.node);
    if (of_this_node && counts(kept->authority)) candidates.push_back(*kept);
    if (std::any_of(candidates.begin(), candidates.end(), [&](const auto& one) { return counts(one.authority); }))
        std::erase_if(candidates, [&](const auto& one) { return !counts(one.authority); });
    const auto best = std::max_element(candidates.begin(), candidates.end(), std::ref(preference));
    if (best == candidates.end()) return;
    config.ticket = best->envelope;
    if (best->authority == config.second_authority) std::swap(config.authority, config.second_authority);
}

// Adds the saved visitor tickets. A saved ticket replaces a configured one if it ranks higher.
void add_kept_visits(const Files& files, Preference& preference, const Warn& warn,
                     std::map<std::string, wire::SignedTicket>& visits) {
    for (const std::string& name : files.names()) {
        if (!name.starts_with(kVisitPrefix) || !wire::parse_name("mesh", name.substr(kVisitPrefix.size())) ||
            visits.size() >= services::kVisitsMax) {
            continue;
        }
        const auto kept = kept_value(read_saved_ticket(files, name), warn);
        if (!kept || kept->value.mesh != name.substr(kVisitPrefix.size())) continue;
        const auto [known, is_new] = visits.emplace(kept->value.mesh, *kept);
        if (!is_new && preference(known->second, *kept)) known->second = *kept;
    }
}

// A node that started without a file that it cannot read would forget removals, and then overwrite the file.
base::Status add_stores(const Files& files, node::AdmissionConfig& config) {
    for (const std::string_view name : services::kStores) {
        auto value = read_stored(files, name);
        if (!value && value.error().code != base::ErrorCode::not_found) return tl::unexpected(value.error());
        if (value) config.kept.emplace(name, std::move(*value));
    }
    return {};
}

}  // namespace

base::Result<KeptTrust> read_trust(const Files& files) {
    const auto text = files.read({kTrustFile.kind, file_to_read(files, kTrustFile.name)}, kTrustFileMax);
    return text ? decode_trust(files.subject(kTrustFile), *text) : tl::unexpected(text.error());
}

base::Result<base::Bytes> read_stored(const Files& files, std::string_view name) {
    const auto text = files.read({"file", file_to_read(files, name)}, kStoredBytesMax);
    return text ? base::Result<base::Bytes>(base::to_bytes(*text)) : tl::unexpected(text.error());
}

base::Status write_stored(Files& files, std::string_view name, base::ByteView value) {
    if (value.size() > kStoredBytesMax)  // The file could not be read again, so the earlier one is better.
        return base::fail(base::ErrorCode::exhausted, files.subject({"file", name}) + ": would be over 64 MiB");
    return write_with_copy(files, {"file", name}, base::as_text(value));
}

base::Result<wire::SignedTicket> read_saved_ticket(const Files& files, std::string_view name) {
    const auto text = files.read({kTicketKind, file_to_read(files, name)}, kAdmissionFileMax);
    if (!text) return tl::unexpected(text.error());
    auto ticket = wire::parse_admission_text(*text);
    if (!ticket) return base::invalid(files.subject({kTicketKind, name}) + ": " + ticket.error().message);
    return ticket;
}

base::Status save_ticket(Files& files, const wire::SignedTicket& ticket, std::string_view name) {
    return write_with_copy(files, {kTicketKind, name}, wire::admission_text(ticket) + "\n");
}

base::Status save_first_issuer(Files& files, const base::SecretKey& key, const wire::SignedCertificate& certificate,
                               const std::string& type, base::WallTime now, std::string host) {
    const auto ticket =
        admission::Issuer(key, certificate)
            .admit_self({{type}, wire::all_topics(), certificate.value.rights.control}, now, std::move(host));
    if (!ticket) return tl::unexpected(ticket.error());
    if (auto done = write_stored(files, services::kCertificateStore, certificate.envelope); !done) return done;
    return save_ticket(files, *ticket);
}

base::Result<Trust> configured_trust(const AdmissionSettings& settings) {
    Trust trust;
    if (settings.authority.empty()) return trust;
    const auto authority = base::EndpointId::parse(settings.authority);
    if (!authority) return base::invalid("--authority: " + authority.error().message);
    trust.authority = *authority;
    if (!settings.second_authority.empty()) {
        const auto second = base::EndpointId::parse(settings.second_authority);
        if (!second || *second == *authority)
            return base::invalid("--authority: " +
                                 (second ? "the same authority is given twice" : second.error().message));
        trust.second = *second;
    }
    return trust;
}

base::Result<node::AdmissionConfig> admission_config(const AdmissionSettings& settings, const Files* kept,
                                                     base::WallTime now, const Warn& warn) {
    node::AdmissionConfig config;
    auto tickets = configured_tickets(settings);
    const auto configured = configured_trust(settings);
    if (!tickets || !configured) return tl::unexpected(tickets ? configured.error() : tickets.error());
    const auto trusted = trust_now(*configured, settings.mesh, kept, warn);
    if (!trusted) return tl::unexpected(trusted.error());
    const Trust& trust = *trusted;
    if (!trust.authority && !tickets->own.empty())
        return base::invalid("--ticket: mesh '" + settings.mesh + "' is open; name its authority with --authority");
    config.authority = trust.authority;
    config.second_authority = trust.second;
    if (const auto added = kept != nullptr ? add_stores(*kept, config) : base::Status(); !added)
        return tl::unexpected(added.error());
    Preference preference(settings.type, now);
    if (kept != nullptr) add_kept_visits(*kept, preference, warn, tickets->visits);
    for (auto& [mesh, ticket] : tickets->visits)
        config.visits.emplace(mesh, std::move(ticket.envelope));
    if (trust.authority) {
        const auto ticket = kept != nullptr ? kept_value(read_saved_ticket(*kept), warn) : std::nullopt;
        choose_own(settings.mesh, std::move(tickets->own), ticket, preference, config);
    }
    return config;
}

std::optional<base::Status> AdmissionKeeper::keep(const Event& event) {
    if (const auto* replaced = std::get_if<TicketReplaced>(&event)) {
        if (const auto ticket = wire::read_ticket(replaced->envelope))
            tickets_.insert_or_assign(
                ticket->value.mesh == mesh_ ? kTicketFile : std::string(kVisitPrefix) + ticket->value.mesh, *ticket);
    } else if (const auto* changed = std::get_if<AuthoritiesChanged>(&event)) {
        trust_ = {changed->authority, changed->second_authority};
    } else {
        return std::nullopt;
    }
    return flush();
}

base::Status AdmissionKeeper::flush() {
    base::Status first;
    const auto succeeds = [&first](const base::Status& status) {
        if (first) first = status;
        return status.has_value();
    };
    if (trust_ && succeeds(write_with_copy(files_, kTrustFile, encode_trust({mesh_, configured_, *trust_}))))
        trust_.reset();
    std::erase_if(tickets_, [&](const auto& one) { return succeeds(save_ticket(files_, one.second, one.first)); });
    return first;
}

}  // namespace grapevine::stack

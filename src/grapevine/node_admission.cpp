#include "grapevine/node_admission.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "admission/examination.hpp"
#include "base/encoding.hpp"
#include "base/verification_memo.hpp"
#include "io/files/files.hpp"
#include "services/admission/mesh_admission.hpp"
#include "services/admission/store.hpp"
#include "wire/digest.hpp"
#include "wire/revoked_nodes.hpp"

namespace grapevine {

namespace {

constexpr std::size_t kStoredBytesMax = 64U << 20U;
constexpr const char* kRevocationsFile = "revocations";
constexpr const char* kTrustFile = "trust";
constexpr std::string_view kVisitPrefix = "visit-";  // Before the name of a mesh.
constexpr const char* kAdmissionSite = "node.admission";

template <typename T>
std::optional<T> kept_value(const std::filesystem::path& path, base::Result<T> (*read)(const std::filesystem::path&),
                            io::Log& log) {
    auto value = read(path);
    if (value) return std::move(*value);
    if (value.error().code != base::ErrorCode::not_found)
        log.write(io::LogLevel::warn, kAdmissionSite, "%s; ignored", value.error().message.c_str());
    return std::nullopt;
}

// The tickets of the configuration: the own mesh's, at most one an authority, and by name those of others.
struct Configured {
    std::vector<wire::SignedTicket> own;
    std::map<std::string, wire::SignedTicket> visits;
};

base::Result<Configured> configured_tickets(const NodeOptions& options) {
    Configured configured;
    for (const std::string& text : options.tickets) {
        auto ticket = wire::parse_admission_text(text);
        if (!ticket) return tl::unexpected(ticket.error());
        const std::string mesh = ticket->value.mesh;
        const bool own = mesh == options.mesh;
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

base::Status add_lists(const NodeOptions& options, const std::filesystem::path* kept, io::Log& log,
                       node::AdmissionConfig& config) {
    if (!options.revocations.empty()) {
        auto list = wire::parse_revocations_text(options.revocations);
        if (!list) return tl::unexpected(list.error());
        config.revocations.push_back(std::move(list->envelope));
    }
    if (kept != nullptr) {
        if (auto lists = kept_value(*kept / kRevocationsFile, io::read_kept_lists, log))
            for (wire::SignedRevocations& list : *lists)
                config.revocations.push_back(std::move(list.envelope));
    }
    return {};
}

io::Trust trust_now(const io::Trust& configured, const std::string& mesh, const std::filesystem::path* kept,
                    io::Log& log) {
    const auto told = kept != nullptr ? kept_value(*kept / kTrustFile, io::read_trust_file, log) : std::nullopt;
    return told && told->mesh == mesh && told->configured == configured ? told->now : configured;
}

// Compares what speaks for a ticket, in this order.
class Preference {
public:
    Preference(std::string type, std::vector<base::Bytes> lists, base::WallTime wall)
        : type_(std::move(type)), wall_(wall) {
        for (const base::Bytes& list : lists)
            if (auto read = wire::open_revocations(list)) lists_.push_back(std::move(*read));
    }

    bool operator()(const wire::SignedTicket& a, const wire::SignedTicket& b) { return rank(a) < rank(b); }

private:
    std::tuple<bool, std::uint64_t, std::uint64_t> rank(const wire::SignedTicket& ticket) {
        return {holds(ticket), wire::signed_at(ticket.value).value_or(0), ticket.value.expires_unix_s};
    }

    bool holds(const wire::SignedTicket& ticket) {
        const admission::Applicant applicant{ticket.value.node, ticket.value.use, type_, ticket.envelope};
        const admission::Rules rules{ticket.value.mesh, ticket.authority, nullptr};
        const bool revoked = std::any_of(lists_.begin(), lists_.end(), [&](const wire::SignedRevocations& list) {
            return list.authority == ticket.authority && wire::revokes(list.value, ticket.value);
        });
        return !revoked && admission::examine(rules, applicant, wall_, memo_);
    }

    std::string type_;
    std::vector<wire::SignedRevocations> lists_;
    base::WallTime wall_;
    base::VerificationMemo memo_{16};
};

// The own ticket, and the authority that signed it before the other one.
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

// Those that are kept, beside and before those of the configuration.
void add_kept_visits(const std::filesystem::path& data_dir, Preference& preference, io::Log& log,
                     std::map<std::string, wire::SignedTicket>& visits) {
    std::error_code error;
    for (const auto& file : std::filesystem::directory_iterator(data_dir, error)) {
        const std::string name = file.path().filename().string();
        if (!name.starts_with(kVisitPrefix) || !wire::parse_name("mesh", name.substr(kVisitPrefix.size())) ||
            visits.size() >= services::kVisitsMax) {
            continue;
        }
        const auto kept = kept_value(file.path(), io::read_ticket_file, log);
        if (!kept || kept->value.mesh != name.substr(kVisitPrefix.size())) continue;
        const auto [known, is_new] = visits.emplace(kept->value.mesh, *kept);
        if (!is_new && preference(known->second, *kept)) known->second = *kept;
    }
}

void add_stores(const std::filesystem::path& data_dir, io::Log& log, node::AdmissionConfig& config) {
    for (const std::string_view name : services::kStores)
        if (auto value = read_stored(data_dir, name))
            config.kept.emplace(name, std::move(*value));
        else if (value.error().code != base::ErrorCode::not_found)
            log.write(io::LogLevel::warn, kAdmissionSite, "%s; ignored", value.error().message.c_str());
    config.keep = [data_dir](std::string_view name, base::ByteView value) {
        return write_stored(data_dir, name, value);
    };
}

}  // namespace

base::Result<base::Bytes> read_stored(const std::filesystem::path& data_dir, std::string_view name) {
    const auto text = io::read_file("file", data_dir / name, kStoredBytesMax, io::Privacy::anyone);
    return text ? base::Result<base::Bytes>(base::to_bytes(*text)) : tl::unexpected(text.error());
}

base::Status write_stored(const std::filesystem::path& data_dir, std::string_view name, base::ByteView value) {
    return io::write_file_atomically("file", data_dir / name, base::as_text(value), 0600, io::Durability::synced);
}

base::Result<io::Trust> configured_trust(const NodeOptions& options) {
    io::Trust trust;
    if (options.authority.empty()) return trust;
    const auto authority = base::EndpointId::parse(options.authority);
    if (!authority) return base::invalid("--authority: " + authority.error().message);
    trust.authority = *authority;
    if (!options.second_authority.empty()) {
        const auto second = base::EndpointId::parse(options.second_authority);
        if (!second || *second == *authority)
            return base::invalid("--authority: " + (second ? "the same one twice" : second.error().message));
        trust.second = *second;
    }
    return trust;
}

base::Result<node::AdmissionConfig> admission_config(const NodeOptions& options, const std::filesystem::path* kept,
                                                     io::Runtime& runtime) {
    node::AdmissionConfig config;
    const auto offset = static_cast<std::uint64_t>(options.clock_offset.count());  // Modulo 2^64, as added below.
    config.wall = [&runtime, offset](base::TimePoint) { return base::WallTime{runtime.wall_now().unix_ms + offset}; };
    auto tickets = configured_tickets(options);
    const auto configured = configured_trust(options);
    if (!tickets || !configured) return tl::unexpected(tickets ? configured.error() : tickets.error());
    const io::Trust trust = trust_now(*configured, options.mesh, kept, runtime.log());
    if (!trust.authority && (!tickets->own.empty() || !options.revocations.empty())) {
        return base::invalid("--ticket, --revocations: mesh '" + options.mesh +
                             "' is open; --authority says whose they are");
    }
    config.authority = trust.authority;
    config.second_authority = trust.second;
    if (trust.authority) {
        if (const auto added = add_lists(options, kept, runtime.log(), config); !added)
            return tl::unexpected(added.error());
    }
    if (kept != nullptr) add_stores(*kept, runtime.log(), config);
    Preference preference(options.type, config.revocations, config.wall({}));
    if (kept != nullptr) add_kept_visits(*kept, preference, runtime.log(), tickets->visits);
    for (auto& [mesh, ticket] : tickets->visits)
        config.visits.emplace(mesh, std::move(ticket.envelope));
    if (trust.authority) {
        const auto ticket =
            kept != nullptr ? kept_value(*kept / kTicketFile, io::read_ticket_file, runtime.log()) : std::nullopt;
        choose_own(options.mesh, std::move(tickets->own), ticket, preference, config);
    }
    return config;
}

base::Status AdmissionKeeper::keep_ticket(const base::Bytes& envelope) const {
    const auto ticket = wire::read_ticket(envelope);
    if (!ticket) return {};
    const std::string name = ticket->value.mesh == mesh ? kTicketFile : std::string(kVisitPrefix) + ticket->value.mesh;
    return io::write_ticket_file(data_dir / name, *ticket);
}

std::optional<base::Status> AdmissionKeeper::keep(const stack::Event& event) const {
    if (const auto* learned = std::get_if<stack::RevocationsLearned>(&event)) {
        const auto list = wire::read_revocations(learned->envelope);
        return list ? std::optional(io::write_kept_list(data_dir / kRevocationsFile, *list)) : std::nullopt;
    }
    if (const auto* replaced = std::get_if<stack::TicketReplaced>(&event)) return keep_ticket(replaced->envelope);
    if (const auto* changed = std::get_if<stack::AuthoritiesChanged>(&event)) {
        const io::Trust now{changed->authority, changed->second_authority};
        return io::write_trust_file(data_dir / kTrustFile, {mesh, configured, now});
    }
    return std::nullopt;
}

}  // namespace grapevine

#include "host/stack/state/saved_state.hpp"

#include <algorithm>
#include <utility>

#include "host/stack/services.hpp"
#include "host/stack/state/copied_files.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/health_codes.hpp"
#include "services/admission/store.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

constexpr const char* kAtStart = "start";  // The subject of the issue for a file that could not be read.

// Normalizes the state for the comparison that decides whether to rewrite the file.
NetworkState without_ages(NetworkState state) {
    for (auto* peers : {&state.known.members, &state.known.gateways}) {
        for (paths::KnownPeer& peer : *peers)
            peer.ago = {};
        std::ranges::sort(*peers, {}, [](const paths::KnownPeer& peer) { return peer.addr.id; });
    }
    return state;
}

NetworkState load_network(const Files& files, const base::EndpointId& self, const MeshConfig& mesh, const Warn& warn) {
    NetworkState own{self, mesh.mesh, mesh.fabric, {}, {}};
    auto saved = read_network_file(files, {mesh.started_unix_ms});
    if (!saved) {
        const bool is_missing = saved.error().code == base::ErrorCode::not_found;
        if (is_missing && std::ranges::count(files.names(), services::kRosterStore) == 0) return own;
        own.damage = is_missing ? files.subject(kNetworkFile) + ": is missing" : saved.error().message;
        warn(own.damage + "; the node starts without it");
        return own;
    }
    const std::string subject = files.subject(kNetworkFile);
    if (saved->node != self) {
        warn(subject + ": belongs to node " + saved->node.short_hex() + "; this one starts without it");
        return own;
    }
    own.listened = std::move(saved->listened);
    own.known = std::move(saved->known);
    if (saved->mesh != mesh.mesh) {
        warn(subject + ": knows members of mesh '" + saved->mesh + "'; this node joins '" + mesh.mesh +
             "' without them");
        own.known.members.clear();
    }
    if (saved->fabric != mesh.fabric) own.known.gateways.clear();
    return own;
}

// A node that has lost its trust file may have lost an authority, and drops that one's removals. So it catches up, also
// if it can start only after its operator has deleted the file. The file is replaced only once that is saved.
void catch_up_without_trust(Files& files, const AdmissionSettings& settings,
                            base::Result<node::AdmissionConfig>& admission) {
    const auto trust = read_trust(files);
    if (trust || trust.error().code != base::ErrorCode::invalid) return;
    const base::Bytes mark = base::to_bytes(services::kCatchingUpMark);
    const base::Status marked = write_stored(files, services::kRestoredStore, mark);
    if (!admission) {
        if (!marked) admission = tl::unexpected(marked.error());
        return;
    }
    admission->kept.insert_or_assign(std::string(services::kRestoredStore), mark);
    const KeptTrust now{settings.mesh,
                        configured_trust(settings).value_or(Trust{}),
                        {admission->authority, admission->second_authority}};
    if (marked) (void)write_with_copy(files, kTrustFile, encode_trust(now));
}

// A later start may learn from the saved ticket whom to trust, so that must be the one in use, also a configured one.
void save_ticket_in_use(Files& files, const base::Bytes& envelope, const Warn& warn) {
    const auto own = wire::read_ticket(envelope);
    const auto saved = read_saved_ticket(files);
    if (!own || (saved && saved->envelope == envelope)) return;
    if (const auto written = save_ticket(files, *own); !written) warn(written.error().message);
}

// If the settings have overruled the trust file, a return to the earlier settings must not bring its authorities back.
void replace_overruled_trust(Files& files, const AdmissionSettings& settings, const node::AdmissionConfig& admission,
                             const Warn& warn) {
    const auto saved = read_trust(files);
    const Trust now{admission.authority, admission.second_authority};
    if (!saved || settings.authority.empty() || admission.ticket.empty() || saved->now.has_authorities_of(now)) return;
    const KeptTrust trust{settings.mesh, configured_trust(settings).value_or(Trust{}), now};
    if (const auto written = write_with_copy(files, kTrustFile, encode_trust(trust)); !written)
        warn(written.error().message);
}

// Without its ticket, only the roster says that this node would be refused as a full member.
bool was_leaf(const base::EndpointId& self, const node::AdmissionConfig& admission) {
    const auto saved = admission.kept.find(services::kRosterStore);
    if (saved == admission.kept.end()) return false;
    const auto roster = admission::Roster::decode(saved->second);
    const admission::RosterEntry* own = roster ? roster->find(self) : nullptr;
    return own != nullptr && own->is_leaf;
}

// After a change of authority, the settings of a node whose trust file was deleted still name the former one.
base::Error with_unused_ticket(base::Error error, const Files* files, const MeshConfig& mesh) {
    if (files == nullptr || !mesh.admission.ticket.empty()) return error;
    if (const auto saved = read_saved_ticket(*files); saved && saved->value.mesh == mesh.mesh)
        error.message += "; its saved ticket is of authority " + saved->authority.hex() +
                         ". If the mesh has changed to that one, name it in the node's settings, beside the former one "
                         "while that still counts";
    return error;
}

}  // namespace

base::Result<NetworkState> load_state(const base::EndpointId& self, const AdmissionSettings& settings, Files* files,
                                      MeshConfig& mesh, const Warn& warn) {
    if (files != nullptr) repair_copies(*files, warn);
    auto admission = admission_config(settings, files, {mesh.started_unix_ms}, warn);
    if (files != nullptr) catch_up_without_trust(*files, settings, admission);
    if (!admission) return tl::unexpected(admission.error());
    mesh.admission = std::move(*admission);
    if (const auto own = wire::read_ticket(mesh.admission.ticket);
        own && own->value.issuance && own->value.types.size() == 1)
        mesh.type = own->value.types.front();
    if (const auto own = wire::read_ticket(mesh.admission.ticket);
        own ? own->value.is_for_leaf() : mesh.admission.authority && was_leaf(self, mesh.admission))
        mesh.is_leaf = true;
    if (const auto checked = services::check_admission(self, mesh); !checked) {
        const auto is_of_a_member = [](const std::string& name) {
            return name == kTicketFile || name == services::kRosterStore;
        };
        const bool is_damaged = mesh.admission.ticket.empty() && files != nullptr &&
                                std::ranges::any_of(files->names(), is_of_a_member) && !read_saved_ticket(*files);
        if (!settings.authority.empty() && !is_damaged)
            return tl::unexpected(with_unused_ticket(checked.error(), files, mesh));
        warn(checked.error().message + "; this node starts without a ticket");
        mesh.admission.ticket.clear();
    }
    if (files == nullptr) return NetworkState{};
    save_ticket_in_use(*files, mesh.admission.ticket, warn);
    replace_overruled_trust(*files, settings, mesh.admission, warn);
    NetworkState network = load_network(*files, self, mesh, warn);
    mesh.known = network.known;
    return network;
}

StateWriter::StateWriter(Parts parts, const AdmissionSettings& settings, const NetworkState& loaded,
                         base::TimePoint now)
    : parts_(std::move(parts)),
      admission_{parts_.files, settings.mesh, configured_trust(settings).value_or(Trust{})},
      written_(without_ages(loaded)),
      started_(now),
      written_at_(now) {
    if (!loaded.damage.empty())
        parts_.health.raise(telemetry::kNetworkFile, kAtStart,
                            loaded.damage + "; this node has forgotten its port and its peers, and may need a --seed",
                            now);
    // Save new ports immediately, because the tickets issued from now on contain them.
    if (written_.listened != parts_.sockets()) write_network(now);
}

void StateWriter::on_event(const Event& event, base::TimePoint now) {
    const bool may_have_joined =
        std::holds_alternative<DirectoryChanged>(event) || std::holds_alternative<node::MeshNeighborChanged>(event);
    if (may_have_joined && parts_.stack.has_neighbor()) parts_.health.clear(telemetry::kNetworkFile, kAtStart);
    if (!due_ && (std::holds_alternative<DirectoryChanged>(event) || std::holds_alternative<FabricReport>(event)))
        due_ = std::max(now + kWriteAfter, written_at_ + std::min((now - started_) / 10, kPauseMax));
    if (const auto kept = admission_.keep(event)) judge_admission(*kept, now);
}

void StateWriter::judge_admission(const base::Status& kept, base::TimePoint now) {
    if (kept) return void(parts_.health.clear(services::kAdmissionFile));
    due_ = base::earliest(due_, now + kPauseMax);
    parts_.health.raise(
        services::kAdmissionFile, "",
        kept.error().message + "; the write will be retried, but a restart before then loses the change", now);
}

void StateWriter::write_all(base::TimePoint now) {
    write_network(now);
    judge_admission(admission_.flush(), now);
}

void StateWriter::on_deadline(base::TimePoint now) {
    if (const auto due = next_deadline(); due && *due <= now) write_all(now);
}

void StateWriter::close(base::TimePoint now) {
    if (!std::exchange(is_closed_, true)) write_all(now);
}

void StateWriter::write_network(base::TimePoint now) {
    due_.reset();
    const NetworkState state{written_.node, written_.mesh, written_.fabric, parts_.sockets(),
                             parts_.stack.known_peers(now)};
    NetworkState bare = without_ages(state);
    base::Status done;
    if (bare != written_) {
        written_at_ = now;
        done = write_network_file(parts_.files, state, parts_.stack.services()->admission.state().reading(now).system);
    }
    if (done) {
        written_ = std::move(bare);
        parts_.health.clear(telemetry::kNetworkFile);
        return;
    }
    due_ = now + kPauseMax;
    parts_.health.raise(telemetry::kNetworkFile, {},
                        done.error().message + "; after a restart this node may not find its mesh", now);
}

}  // namespace grapevine::stack

#include "services/fabric/watch/watch.hpp"

#include <utility>

#include "base/overloaded.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::services {

using base::Overloaded;

Watch::Watch(const node::Context& context, Credentials& credentials, Lookups& lookups, Messenger& messenger,
             NamedStreams& streams, std::function<void(Report)> report)
    : kernel_(context.kernel),
      work_(context.work),
      config_(context.config),
      credentials_(credentials),
      lookups_(lookups),
      messenger_(messenger),
      streams_(streams),
      report_(std::move(report)),
      server_(config_, context.directory, credentials),
      watches_(
          config_.mesh, credentials, [this](std::string_view mesh) { return authorities_of(mesh); }, config_.verified,
          context.rng, context.ledger),
      watches_want_(work_, [this](auto& effects) { carry_out(effects); }),
      server_wants_(work_, [this](auto& effects) { carry_out(effects); }) {
    streams.set_handler(*this);
    lookups.on_backbone_change([this](const fabric::Effects& changes) { on_backbone_change(changes); });
}

// Uses the backbone's authorities, or else the one in our visitor ticket for that mesh.
fabric::Authorities Watch::authorities_of(std::string_view mesh) const {
    auto said = lookups_.backbone().authorities(mesh);
    const auto visited = said.empty() ? credentials_.authority_of_visit(mesh) : std::nullopt;
    if (visited) said.push_back(*visited);
    return said;
}

void Watch::on_deadline(base::Now now, node::Work&) {
    watches_.on_deadline(now, watches_want_);
    server_.on_deadline(now, server_wants_);
    for (auto it = leases_.begin(); it != leases_.end();) {
        const auto lease = it++;
        if (lease->second.ends > now.time()) continue;
        const std::string mesh = lease->first;
        settle({mesh, WatchState::down, {}, "no gateway has answered"});
        leases_.erase(lease);
        end_if_unwanted(mesh);
    }
}

std::optional<base::TimePoint> Watch::next_deadline() const {
    auto next = base::earliest(watches_.next_deadline(), server_.next_deadline());
    for (const auto& [mesh, lease] : leases_)
        next = base::earliest(next, lease.ends);
    return next;
}

void Watch::on_directory_changed(const directory::Effects& changes) {
    for (const directory::Effect& change : changes)
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change))
            server_.on_removed(removed->id, removed->cause, kernel_.now());
    server_.pump(kernel_.now(), server_wants_);
}

void Watch::on_backbone_change(const fabric::Effects& changes) {
    for (const auto& change : changes)
        std::visit(
            Overloaded{
                [&](const fabric::LeaveBackbone&) { server_.on_off_duty(server_wants_); },
                [&](const fabric::MeshAppeared& e) {
                    server_.on_mesh(e.mesh, wire::WatchMeshChange::appeared, kernel_.now());
                },
                [&](const fabric::MeshGone& e) { server_.on_mesh(e.mesh, wire::WatchMeshChange::gone, kernel_.now()); },
                [](const auto&) {},
            },
            change);
    server_.pump(kernel_.now(), server_wants_);
}

void Watch::on_open(const base::EndpointId& peer, const wire::OpenStream& asked) {
    if (!kernel_.is_within_rate(peer, node::FrameClass::watch))
        return server_.refuse(peer, asked, WatchRefusal::too_often, server_wants_);
    server_.on_open(peer, asked, lookups_.backbone(), kernel_.now(), server_wants_);
}

void Watch::carry_out(ServerEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](delivery::SendOutcome& e) { messenger_.reply(std::move(e)); },
                       [&](auto& e) { streams_.carry(std::move(e)); },
                   },
                   effect);
}

void Watch::carry_out(WatchEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](SeekGateways& e) { seek_gateways(e.watch); },
                       [&](OpenWatch& e) { open_watch(e); },
                       [&](CloseWatch& e) { close_watch(e.stream); },
                       [&](FabricMeshChanged& e) {
                           if (e.change == wire::WatchMeshChange::appeared)
                               report_(fabric::MeshAppeared{e.mesh});
                           else
                               report_(fabric::MeshGone{e.mesh, fabric::GoneCause::stale});
                       },
                       [&](WatchSourceChanged& e) {
                           settle(e.source);
                           report_(WatchReport(std::move(e)));
                       },
                       [&](auto& report) { report_(WatchReport(std::move(report))); },
                   },
                   effect);
}

void Watch::seek_gateways(const WatchKey& watch) {
    if (watch.subject == wire::WatchSubject::directory) {
        const std::string name = watch.mesh + "." + std::string(node::kGatewayType);
        return lookups_.find(name, Lookups::Traced::no, [this, watch](const fabric::Outcome& outcome) {
            std::vector<base::EndpointId> gateways;
            if (outcome.verdict == fabric::LookupStatus::found)
                for (const auto& candidate : outcome.candidates)
                    gateways.push_back(candidate.id);
            const std::string text = "no gateway is known: " + std::string(fabric::name(outcome.verdict));
            watches_.on_gateways(watch, std::move(gateways), text, kernel_.now(), watches_want_);
        });
    }
    if (lookups_.backbone().on_duty()) return watches_.on_backbone(kernel_.now(), watches_want_);
    std::vector<base::EndpointId> gateways;
    for (const auto& sibling : lookups_.backbone().siblings())
        gateways.push_back(sibling.id);
    watches_.on_gateways(watch, std::move(gateways), "its own mesh has no gateway", kernel_.now(), watches_want_);
}

void Watch::open_watch(const OpenWatch& open) {
    delivery::Submission submission;
    submission.target.name = wire::watch_target({open.gateway, open.watch.subject});
    submission.kind = delivery::MessageKind::stream;
    submission.options.deadline = kWatchOpenMax;
    const auto message = messenger_.send(std::move(submission), [this](const auto& finished) { on_opened(finished); });
    if (!message) return watches_.on_not_asked(open.watch, "the outbox is full", kernel_.now(), watches_want_);
    opening_.insert(*message);
    watches_.on_asked(open.watch, *message);
}

// Cancels the stream if it is still opening, and resets it otherwise.
void Watch::close_watch(delivery::MessageSequence stream) {
    if (opening_.contains(stream))
        messenger_.call_off(stream);
    else
        streams_.carry(ResetStream{{StreamOpener::us, stream.value}, 0});
}

void Watch::on_opened(const delivery::Finished& finished) {
    opening_.erase(finished.message);
    const bool open = finished.ending == delivery::Ending::acknowledged;
    const OwnStream stream{StreamOpener::us, finished.message.value};
    const bool lost = finished.ending == delivery::Ending::deadline || finished.ending == delivery::Ending::unreachable;
    if (const auto target = lost ? wire::parse_watch_target(finished.name) : std::nullopt) {  // It may have moved.
        lookups_.forget(target->gateway);
        work_.tell(node::ProbeSession{target->gateway});
    }
    const StreamFate fate = open ? StreamFate::open : StreamFate::failed;
    std::string text(delivery::name(finished.ending));
    if (!finished.payload.empty()) text += ": " + base::to_text(finished.payload);
    streams_.carry(StreamDecided{stream, fate});
    const bool wanted = watches_.on_decided(finished.message, fate, text, kernel_.now(), watches_want_);
    if (open && !wanted) streams_.carry(ResetStream{stream, 0});
}

void Watch::on_bytes(const OwnStream& stream, base::ByteView data, node::Last last) {
    if (stream.opener == StreamOpener::them) return server_.on_bytes(stream, server_wants_);
    const delivery::MessageSequence message{stream.value};
    watches_.on_bytes(message, data, kernel_.now(), watches_want_);
    if (last == node::Last::no || !watches_.owns(message)) return;
    streams_.carry(ResetStream{stream, 0});
    on_over(stream, "finished");
}

void Watch::on_over(const OwnStream& stream, std::string_view why) {
    if (stream.opener == StreamOpener::them) return server_.on_over(stream);
    watches_.on_over(delivery::MessageSequence{stream.value}, why, kernel_.now(), watches_want_);
}

base::Status Watch::begin(const std::string& mesh, base::TimePoint now) {
    if (kernel_.has_left()) return base::invalid("this node has left its mesh");
    if (const auto name = wire::parse_name("mesh", mesh); !name) return tl::unexpected(name.error());
    const node::Kernel::Input input(kernel_, now);
    const bool is_list = mesh == config_.mesh;
    if ((is_list ? watches_.watch_meshes(now, watches_want_) : watches_.watch(mesh, now, watches_want_)) ==
        base::Admitted::yes)
        return {};
    return base::fail(base::ErrorCode::exhausted, (is_list ? "meshes: " : "mesh " + mesh + ": ") +
                                                      std::to_string(kWatchesMax) + " are watched already");
}

void Watch::end_if_unwanted(const std::string& mesh) {
    if (lasting_.contains(mesh) || leases_.contains(mesh)) return;
    mesh == config_.mesh ? watches_.unwatch_meshes(watches_want_) : watches_.unwatch(mesh, watches_want_);
}

base::Status Watch::watch(std::string_view mesh, base::TimePoint now) {
    if (mesh == config_.mesh) return base::invalid("mesh " + config_.mesh + ": is this node's own");
    const base::Status begun = begin(std::string(mesh), now);
    if (begun) lasting_.emplace(mesh);
    return begun;
}

void Watch::unwatch(std::string_view mesh, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    if (mesh != config_.mesh && lasting_.erase(std::string(mesh)) > 0) end_if_unwanted(std::string(mesh));
}

base::Status Watch::watch_meshes(base::TimePoint now) {
    const base::Status begun = begin(config_.mesh, now);
    if (begun) lasting_.insert(config_.mesh);
    return begun;
}

void Watch::unwatch_meshes(base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    lasting_.erase(config_.mesh);
    end_if_unwanted(config_.mesh);
}

base::Status Watch::lease(const std::string& mesh, base::TimePoint now, Settled settled) {
    if (auto begun = begin(mesh, now); !begun) return begun;
    Lease& lease = leases_[mesh];
    lease.ends = now + kLease;
    if (settled) lease.waiting.push_back(std::move(settled));
    for (const WatchSource& source : sources())
        if (source.mesh == mesh) settle(source);
    return {};
}

void Watch::settle(const WatchSource& source) {
    const auto lease = leases_.find(source.mesh);
    if (lease == leases_.end() || source.state == WatchState::seeking) return;
    for (const Settled& settled : std::exchange(lease->second.waiting, {}))
        settled(source);
}

base::ByteView Watch::ticket_of(std::string_view mesh, const base::EndpointId& member) const {
    return authorities_of(mesh).empty() ? base::ByteView() : watches_.ticket_of(mesh, member);
}

std::vector<node::DirectoryRow> Watch::watched(std::string_view mesh, base::TimePoint now) const {
    std::vector<node::DirectoryRow> rows;
    for (auto& row : watches_.rows(mesh, now)) {
        rows.push_back(node::to_row(row));
        rows.back().known_via = "watch";
    }
    return rows;
}

std::vector<std::string> Watch::known_meshes() const {
    std::set<std::string> known = watches_.meshes();
    for (const auto& [mesh, row] : lookups_.backbone().table().meshes())
        known.insert(mesh);
    known.erase(config_.mesh);
    return {known.begin(), known.end()};
}

void Watch::add_counters(std::vector<node::NamedCounter>& counters) const {
    const auto& told = server_.counters();
    append(counters, "watchers.", told);
    append(counters, "watch.", watches_.counters());
    for (std::size_t i = 0; i < kWatchRefusals; ++i)
        counters.push_back({"watchers.refused." + std::string(name(static_cast<WatchRefusal>(i))), told.refused[i]});
    node::append(counters, "watchers.", {{"live", server_.size()}, {"waiting_bytes", server_.waiting_bytes()}});
    node::append(counters, "watch.", {{"live", watches_.size()}, {"entries", watches_.entries()}});
}

}  // namespace grapevine::services

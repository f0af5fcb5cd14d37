// Read-only views of a node: names, directory rows and counters.

#include <utility>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "kernel/node/node.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::node {

std::string Node::own_name() const {
    return mesh_ ? mesh_->directory.name_of(self_) : "";
}

std::string Node::name_of(const base::EndpointId& id) const {
    if (!is_member(id) && contact(id) != nullptr) return mesh_->contacts.name_of(id);
    const std::string known = mesh_ ? mesh_->directory.name_of(id) : "";
    return known.empty() ? id.short_hex() : known;
}

base::Result<std::string> Node::full_name(std::string_view name) const {
    return gate_ != nullptr ? gate_->full_name(name) : std::string(name);
}

base::Result<base::EndpointId> Node::resolve(std::string_view given) const {
    const auto full = full_name(given);
    if (!full) return tl::unexpected(full.error());
    const std::string_view name = *full;
    const std::string quoted = "'" + base::printable(given) + "'";
    if (!mesh_) return base::fail(base::ErrorCode::not_found, "node " + quoted + ": this endpoint has no mesh");
    const auto& directory = mesh_->directory;
    directory::Resolution found = directory.resolve(name);
    if (std::holds_alternative<directory::NoSuchName>(found)) found = mesh_->contacts.resolve(name);
    if (const auto parts = wire::split_name(name);
        parts && parts->digits.empty() && (name == given || !directory.of_type(parts->type).empty()))
        return base::fail(base::ErrorCode::not_found,
                          "node " + quoted + ": names a type; give the full name of one node");
    return std::visit(
        base::Overloaded{
            [&](const directory::NoSuchName&) -> base::Result<base::EndpointId> {
                return base::fail(base::ErrorCode::not_found,
                                  "node " + quoted + ": not in the directory of mesh " + directory.config().mesh);
            },
            [&](const directory::AmbiguousName& e) -> base::Result<base::EndpointId> {
                return base::invalid("node " + quoted + ": matches several nodes: " +
                                     base::joined(e.fits, ", ", [this](const auto& id) { return name_of(id); }));
            },
            [](const base::EndpointId& id) -> base::Result<base::EndpointId> { return id; },
        },
        found);
}

std::vector<paths::SeedProgress> Node::seeds() const {
    return mesh_ ? mesh_->seeds.standings() : std::vector<paths::SeedProgress>{};
}

bool Node::is_seed(const base::EndpointId& id) const {
    return mesh_ && (std::ranges::count(mesh_->config.seeds, id, &wire::EndpointAddr::id) > 0 ||
                     std::ranges::count(mesh_->config.fabric_seeds, id, &wire::EndpointAddr::id) > 0);
}

std::size_t Node::lost_members(base::TimePoint now) const {
    return mesh_ ? mesh_->remembered.missed(now) : 0;
}

Node::Reach Node::reach() const {
    return mesh_ ? Reach{mesh_->directory.unheard(), mesh_->directory.size()} : Reach{};
}

std::optional<directory::DuplicateKey> Node::duplicate_key() const {
    return mesh_ ? mesh_->directory.duplicate_key() : std::nullopt;
}

std::vector<DirectoryRow> Node::directory(base::TimePoint now) const {
    std::vector<DirectoryRow> rows;
    if (!mesh_) return rows;
    for (auto& row : mesh_->directory.snapshot(now)) {
        rows.push_back(to_row(row));
        // Our last digest may be out of date, so use the current neighbours.
        if (rows.back().id == self_) rows.back().neighbors = mesh_neighbors();
    }
    return rows;
}

std::size_t Node::members_of_type(std::string_view type) const {
    return mesh_ ? mesh_->directory.of_type(type).size() : 0;
}

std::size_t Node::directory_size() const {
    return mesh_ ? mesh_->directory.size() : 0;
}

bool Node::is_member(const base::EndpointId& id) const {
    return mesh_ && mesh_->directory.find(id) != nullptr;
}

bool Node::is_first_member() const {
    return mesh_ && directory_size() > 0 && mesh_->directory.entries().begin()->first == self_;
}

namespace {

using node::append;

void append(std::vector<NamedCounter>& counters, const std::string& prefix, const Swarm& swarm) {
    const auto& quality = swarm.broadcast().quality();
    append(counters, prefix, swarm.broadcast().counters());
    append(counters, prefix,
           {{"payload_received", quality.payload_received},
            {"duplicates", quality.duplicates},
            {"deliveries", quality.deliveries},
            {"rmr_ppm", static_cast<std::uint64_t>(quality.redundancy() * 1e6)},
            {"ldh_last", quality.delivery_hop},
            {"ldh_max", quality.delivery_hop_max},
            {"control_received", quality.control_received},
            {"control_sent", quality.control_sent}});
    append(counters, prefix, swarm.membership().counters());
    append(
        counters, prefix,
        {{"active_view", swarm.membership().active().size()}, {"passive_view", swarm.membership().passive().size()}});
}

void append(std::vector<NamedCounter>& counters, const directory::Directory& directory) {
    const auto& c = directory.counters();
    append(counters, "directory.", c);
    append(counters, "directory.",
           {{"size", directory.size()}, {"suspicions", directory.suspicions()}, {"cut_off", directory.cut_off()}});
    for (std::size_t i = 0; i < directory::kRefusals; ++i)
        counters.push_back(
            {"directory.refused." + std::string(name(static_cast<directory::Refusal>(i))), c.refused[i]});
}

void append_rates(std::vector<NamedCounter>& counters, const RateCounters& c) {
    for (std::size_t i = 0; i < kFrameClasses; ++i) {
        const auto frames = static_cast<FrameClass>(i);
        counters.push_back({"rates.refused." + std::string(name(frames)), c.refused[i]});
    }
    counters.push_back({"rates.displaced", c.displaced});
}

}  // namespace

std::vector<NamedCounter> Node::named_counters() const {
    std::vector<NamedCounter> counters;
    for (const auto& swarm : gossip_.swarms())
        append(counters,
               is_mesh_swarm(swarm)
                   ? "gossip."
                   : "swarm." + (is_reserved(swarm) ? reserved_.at(swarm).name : swarm.short_hex()) + ".",
               *gossip_.find(swarm));
    append(counters, "gossip.", {{"unknown_swarm", gossip_.counters().unknown_swarm}});
    append(counters, "node.", {{"late_timers", health_.late_timers()}});
    append(counters, "paths.",
           {{"probes", monitor_.counters().probes},
            {"silent", monitor_.counters().silent},
            {"recovered", monitor_.counters().recovered},
            {"unreachable_hints", monitor_.counters().hints},
            {"endpoints_known", book_.size()},
            {"endpoints_displaced", book_.counters().endpoints_displaced},
            {"addresses_displaced", book_.counters().addresses_displaced},
            {"addresses_left_out", book_.counters().addresses_left_out},
            {"clock_claims_refused", tracer_.clocks().refused()}});
    append(counters, "paths.", {{"swarm_seed_attempts", swarm_seed_attempts_}});
    if (!mesh_) return counters;
    append(counters, "paths.",
           {{"seed_attempts", mesh_->seeds.counters().attempts},
            {"seed_failures", mesh_->seeds.counters().failures},
            {"remembered", mesh_->remembered.size()},
            {"remembered_tried", mesh_->remembered.counters().tried}});
    const auto& exchanges = mesh_->exchanges.counters();
    append(counters, "sync.", exchanges);
    append(counters, "sync.", {{"open", mesh_->exchanges.size()}});
    append(counters, "mesh.",
           {{"refused_rate", refusals_.rate},
            {"refused_visitor", refusals_.visitor},
            {"refused_host", refusals_.host},
            {"refused_stray", refusals_.stray},
            {"syncs_served", exchanges.served}});
    append(counters, "mesh.", mesh_->pings.counters());
    const auto& punching = mesh_->punching.counters();
    append(counters, "punching.", punching);
    append(counters, "punching.", {{"refused", mesh_->punching.assistance().refused()}});
    append_rates(counters, limits_.counters());
    append(counters, mesh_->directory);
    for (const Service* service : mesh_->services)
        service->add_counters(counters);
    return counters;
}

bool Node::is_eager(const base::EndpointId& peer) const {
    const Swarm* swarm = mesh_ ? gossip_.find(mesh_->swarm) : nullptr;
    return swarm != nullptr && swarm->broadcast().link(peer) == broadcast::LinkState::eager;
}

}  // namespace grapevine::node

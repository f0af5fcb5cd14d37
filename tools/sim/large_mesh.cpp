#include "tools/sim/large_mesh.hpp"

#include <algorithm>
#include <numeric>
#include <variant>

#include "host/stack/services.hpp"

namespace grapevine::sim {

namespace {

constexpr base::Duration kStartEvery = std::chrono::milliseconds(4);
constexpr base::Duration kLookEvery = std::chrono::milliseconds(50);

NetworkConfig regional_network() {
    NetworkConfig config;
    config.latency_min = std::chrono::milliseconds(1);
    config.latency_max = std::chrono::milliseconds(20);
    return config;
}

}  // namespace

LargeMesh::LargeMesh(std::size_t nodes, std::uint64_t seed) : nodes_(nodes), world_(regional_network(), seed) {
    world_.on_report([this](std::size_t node, Report& report) {
        const auto* changed = std::get_if<node::DirectoryChanged>(&report);
        if (changed == nullptr || changed->change <= node::EntryChange::updated) return;
        const std::size_t removed = *world_.find(changed->id);
        if (world_.power(removed) == Power::running && are_together(node, removed)) ++false_removals_;
    });
}

std::optional<base::Duration> LargeMesh::boot(base::Duration limit) {
    for (std::size_t node = 0; node < nodes_; ++node) {
        NodeSpec spec;
        spec.mesh = "mesh1";
        if (node > 0) spec.seeds = {world_.rng().index(node)};
        world_.set_core(world_.add(spec), core_);
        world_.start(node);
        world_.run_until(world_.now() + kStartEvery);
    }
    return wait_until_whole(limit);
}

std::optional<base::Duration> LargeMesh::kill(std::size_t count, base::Duration limit) {
    std::vector<std::size_t> victims = running();
    world_.rng().shuffle(victims);
    for (std::size_t i = 0; i < count; ++i)
        world_.crash(victims.at(i), Host::silent);
    return wait_until_whole(limit);
}

std::optional<base::Duration> LargeMesh::split(std::size_t count, base::Duration limit) {
    apart_ = count;
    std::vector<std::size_t> side(count);
    std::iota(side.begin(), side.end(), 0);
    world_.network().partition({side});
    return wait_until_whole(limit);
}

std::optional<base::Duration> LargeMesh::heal(base::Duration limit) {
    world_.network().unite();
    const std::uint64_t before = false_removals_;
    apart_ = 0;
    const auto took = wait_until_whole(limit);
    false_removals_ = before;  // Ignore removals that began during the partition.
    return took;
}

std::optional<base::Duration> LargeMesh::wait_until_whole(base::Duration limit) {
    for (const base::TimePoint began = world_.now(); world_.now() - began <= limit;) {
        if (is_whole()) return world_.now() - began;
        world_.run_until(world_.now() + kLookEvery);
    }
    return std::nullopt;
}

std::vector<std::size_t> LargeMesh::running() const {
    std::vector<std::size_t> nodes;
    for (std::size_t node = 0; node < world_.size(); ++node)
        if (world_.power(node) == Power::running) nodes.push_back(node);
    return nodes;
}

// Compares sizes first, because that is cheap.
bool LargeMesh::is_whole() {
    const std::vector<std::size_t> nodes = running();
    const auto apart = static_cast<std::size_t>(std::ranges::count_if(nodes, [&](auto n) { return n < apart_; }));
    for (const std::size_t node : nodes)
        if (world_.stack(node).node().directory_size() != (node < apart_ ? apart : nodes.size() - apart)) return false;
    for (const std::size_t node : nodes)
        for (const std::size_t other : nodes)
            if (are_together(node, other) && !world_.stack(node).node().is_member(world_.id(other))) return false;
    return true;
}

std::uint64_t LargeMesh::total(std::string_view figure) const {
    std::uint64_t sum = 0;
    for (const std::size_t node : running())
        sum += world_.counter(node, figure);
    return sum;
}

std::optional<base::Duration> LargeMesh::fill_topics(std::size_t topics_each, std::size_t subscribers,
                                                     base::Duration limit) {
    const auto topics = [this](std::size_t node) -> services::Topics& { return world_.stack(node).services()->topics; };
    const base::TimePoint began = world_.now();
    std::vector<services::topics::SubscriptionId> ids;
    for (std::size_t node = 0; node < nodes_; ++node) {
        if (node < subscribers)
            ids.push_back(*topics(node).subscribe({"test/**", {}, {}}, wire::ReaderRole::subscriber, world_.now()));
        for (std::size_t topic = node * topics_each; topic < (node + 1) * topics_each; ++topic)
            (void)topics(node).publish("test/" + std::to_string(topic), {}, base::Bytes(100), {}, world_.now());
        world_.turn(node);
        world_.run_until(world_.now() + kStartEvery);
    }
    for (std::size_t received = 0; received < subscribers * nodes_ * topics_each;) {
        if (world_.now() - began > limit) return std::nullopt;
        world_.run_until(world_.now() + kLookEvery);
        for (std::size_t node = 0; node < subscribers; ++node) {
            while (const auto item = topics(node).next(ids[node]))
                received += std::holds_alternative<services::topics::Event>(*item) ? 1U : 0U;
            world_.turn(node);
        }
    }
    return world_.now() - began;
}

IdleCost LargeMesh::idle(base::Duration time) {
    const auto so_far = [&] {
        IdleCost sum;
        for (const std::size_t node : running()) {
            const NodeCounters& counters = world_.counters(node);
            sum.wakeups += static_cast<double>(counters.wakes + counters.arrivals);
            sum.packets += static_cast<double>(counters.sent);
            sum.bytes += static_cast<double>(counters.bytes_sent);
            for (const node::NamedCounter& figure : world_.named_counters(node))
                if (figure.name.starts_with("directory.emitted_")) sum.digests += static_cast<double>(figure.value);
        }
        return sum;
    };
    const IdleCost before = so_far();
    world_.run_until(world_.now() + time);
    const IdleCost after = so_far();
    const double node_seconds = static_cast<double>(running().size()) * std::chrono::duration<double>(time).count();
    return {(after.wakeups - before.wakeups) / node_seconds, (after.packets - before.packets) / node_seconds,
            (after.bytes - before.bytes) / node_seconds, (after.digests - before.digests) / node_seconds};
}

}  // namespace grapevine::sim

// Flows: the traced messages between two nodes, and how many of them failed.

#include <algorithm>
#include <numeric>

#include "kernel/wire/names.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::console {
namespace {

constexpr base::Duration kFlowTimeMin = std::chrono::seconds(1);

double sum_of(std::span<const std::uint32_t> steps) {
    return std::accumulate(steps.begin(), steps.end(), 0.0);
}

// Spans arrive in batches, seconds after they end. The age is capped, in case the sender's clock is wrong.
base::Duration age_of(const MessageSample& message, const Moment& at) {
    const std::uint64_t ended_ms = std::min(message.unix_ms + message.latency_us / 1000, at.wall.unix_ms);
    constexpr auto kMaxMs = static_cast<std::uint64_t>(World::kFlowStep / std::chrono::milliseconds(1));
    return std::chrono::milliseconds(std::min(at.wall.unix_ms - ended_ms, kMaxMs));
}

}  // namespace

// An undelivered message is attributed to a node that matches its target name. If the sender has flows to several, the
// one with the fewest failures is chosen, so that eventually all of them are shown as failing.
std::optional<base::EndpointId> World::receiver_of(const Id& from, const MessageSample& message) const {
    if (const auto id = Id::parse(message.to.empty() ? message.name : message.to)) return *id;
    const auto name = wire::split_name(wire::split_service(message.name).node);
    if (!name || meshes_.find(std::string(name->mesh)) == nullptr) return std::nullopt;
    const auto fits = [&](const Id& id, const NodeRow& row) {
        return row.digest.mesh == name->mesh && row.digest.type == name->type &&
               (name->digits.empty() || wire::begins_with(id, name->digits)) && id != from;
    };
    std::optional<Id> best;
    double fewest = 0;
    for (const auto& [link, flow] : flows_) {
        if (link.a != from && link.b != from) continue;
        const Id& other = link.a == from ? link.b : link.a;
        const NodeRow* row = nodes_.find(other);
        const double failed = sum_of(link.a == from ? flow.failed_from_a : flow.failed_from_b);
        if (row == nullptr || !fits(other, *row) || (best && failed >= fewest)) continue;
        best = other;
        fewest = failed;
    }
    if (best) return best;
    nodes_.each([&](const Id& id, const NodeRow& row) {
        if ((!best || (!drawn(*best) && drawn(id))) && fits(id, row)) best = id;
    });
    return best;
}

void World::count_flow(const MessageSample& message, const Moment& at) {
    const auto from = Id::parse(message.from);
    const NodeRow* sender = from ? nodes_.find(*from) : nullptr;
    if (sender == nullptr || message.outcome == "cancelled") return;  // Cancelled, e.g. at shutdown.
    const std::optional<Id> to = receiver_of(*from, message);
    const NodeRow* receiver = to ? nodes_.find(*to) : nullptr;
    if (receiver == nullptr || receiver == sender) return;
    const bool failed = message.outcome != "acknowledged";
    const LinkId id = link_of(*from, *to, LinkKind::delivery);
    if (!flows_.contains(id)) {
        const bool within_mesh = sender->digest.mesh == receiver->digest.mesh;
        if (within_mesh && !failed) return;
        if (flows_.size() >= kFlowsMax) {
            ++counters_.flows_refused;
            return;
        }
        flows_.emplace(id, Flow{.began = at.now - age_of(message, at), .within_mesh = within_mesh});
        flows_step_ = flows_step_.value_or(at.now);
    }
    Flow& flow = flows_.at(id);
    ++(*from == id.a ? flow.from_a : flow.from_b).back();
    if (failed) ++(*from == id.a ? flow.failed_from_a : flow.failed_from_b).back();
    put_link(id, row_of_flow(id, flow, at), at);
}

// Returns nullopt if the flow has ended.
std::optional<LinkRow> World::row_of_flow(const LinkId& id, const Flow& flow, const Moment& at) const {
    const base::TimePoint oldest_step = flows_step_.value_or(at.now) - kFlowStep * (std::ssize(flow.from_a) - 1);
    const base::Duration time = std::max(at.now - std::max(flow.began, oldest_step), kFlowTimeMin);
    const double seconds = std::chrono::duration<double>(time).count();
    LinkRow row;
    row.rate_from_a = sum_of(flow.from_a) / seconds;
    row.rate = row.rate_from_a + sum_of(flow.from_b) / seconds;
    row.failed_from_a = sum_of(flow.failed_from_a) / seconds;
    row.failed_from_b = sum_of(flow.failed_from_b) / seconds;
    const NodeRow* a = nodes_.find(id.a);
    if (a == nullptr || (flow.within_mesh ? row.failed_from_a + row.failed_from_b : row.rate) == 0) return std::nullopt;
    row.mesh = a->digest.mesh;
    return row;
}

void World::step_flows(const Moment& at) {
    while (flows_step_ && *flows_step_ + kFlowStep <= at.now) {
        *flows_step_ += kFlowStep;
        for (auto it = flows_.begin(); it != flows_.end();) {
            Flow& flow = it->second;
            if (flow.from_a.back() > 0 && flow.failed_from_a.back() == 0) flow.failed_from_a = {};
            if (flow.from_b.back() > 0 && flow.failed_from_b.back() == 0) flow.failed_from_b = {};
            for (Flow::Steps* steps : {&flow.from_a, &flow.from_b, &flow.failed_from_a, &flow.failed_from_b}) {
                std::rotate(steps->begin(), steps->begin() + 1, steps->end());
                steps->back() = 0;
            }
            const std::optional<LinkRow> row = row_of_flow(it->first, flow, at);
            put_link(it->first, row, at);
            it = row ? std::next(it) : flows_.erase(it);
        }
        if (flows_.empty()) flows_step_.reset();
    }
}

}  // namespace grapevine::console

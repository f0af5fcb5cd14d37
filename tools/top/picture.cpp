#include "tools/top/picture.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace grapevine::apps {
namespace {

// A rate expires after this, because an unobserved node reports only changes.
constexpr base::Duration kRateKnownFor = std::chrono::seconds(30);

using console::AlertRow;
using console::NodeRow;

constexpr std::size_t kShortId = 10;

bool is_worse(const TopAlert& a, const TopAlert& b) {
    const auto rank = [](const TopAlert& alert) { return console::overall_of(alert.row.severity); };
    if (rank(a) != rank(b)) return rank(a) < rank(b);
    return std::pair(b.row.since_unix_ms, a.id) < std::pair(a.row.since_unix_ms, b.id);
}

// Applies a table's changes to `copy`.
template <typename Key, typename Row, typename Copy>
void follow(const console::ChangeTable<Key, Row>& table, console::Version since, Copy& copy) {
    table.gone_since(since, [&](const Key& key) { copy.erase(key); });
    table.changed_since(since, [&](const Key& key, const Row& row) { copy[key] = row; });
}

// A counter's rate per second, or nullopt if it was reset or no time has passed.
std::optional<double> per_second(std::uint64_t before, std::uint64_t after, base::Duration between) {
    const double seconds = std::chrono::duration<double>(between).count();
    if (after < before || seconds <= 0) return std::nullopt;
    return static_cast<double>(after - before) / seconds;
}

}  // namespace

void TopPicture::observe(const console::World& world, const console::Moment& at) {
    at_ = at;
    if (seen_ && !world.reaches(*seen_)) {
        *this = TopPicture(std::move(fabric_));
        at_ = at;
    }
    const console::Version since = seen_.value_or(0);
    if (!seen_ || world.version() != since) {
        world.nodes().gone_since(since, [&](const base::EndpointId& id) { nodes_.erase(id); });
        world.nodes().changed_since(since, [&](const base::EndpointId& id, const NodeRow& row) { take_node(id, row); });
        follow(world.links(), since, links_);
        follow(world.meshes(), since, meshes_);
        follow(world.sources(), since, sources_);
        take_alerts(world);
        verdict_ = console::verdict_of(world);
        seen_ = world.version();
    }
    for (auto& [id, node] : nodes_)
        if (at_.now - node.row.digest.heard > kRateKnownFor) node.sent_per_s = node.received_per_s = std::nullopt;
    for (console::TimelineEvent& event : world.timeline().after(seen_event_)) {
        seen_event_ = event.seq;
        events_.push_front(std::move(event));
    }
    if (events_.size() > kEventsMax) events_.resize(kEventsMax);
}

void TopPicture::take_node(const base::EndpointId& id, const NodeRow& row) {
    TopNode& node = nodes_[id];
    const console::Digest& before = node.row.digest;
    const console::Digest& after = row.digest;
    if (before.sequence != 0 && after.heard > before.heard && after.started_unix_ms == before.started_unix_ms) {
        const base::Duration between = after.heard - before.heard;
        node.sent_per_s = per_second(before.messages_sent, after.messages_sent, between);
        node.received_per_s = per_second(before.messages_received, after.messages_received, between);
    } else if (after.started_unix_ms != before.started_unix_ms) {
        node.sent_per_s.reset();
        node.received_per_s.reset();
    }
    node.id = id;
    node.row = row;
    node.trouble = trouble_of(row);
}

void TopPicture::take_alerts(const console::World& world) {
    alerts_.clear();
    world.alerts().each([&](const std::string& id, const AlertRow& row) { alerts_.push_back({id, row}); });
    std::sort(alerts_.begin(), alerts_.end(), is_worse);
}

std::vector<TopPicture::Link> TopPicture::links_of(const base::EndpointId& id) const {
    std::vector<Link> out;
    for (const auto& [link, row] : links_)
        if ((link.a == id || link.b == id) && link.kind == console::LinkKind::overlay) out.push_back({link, row});
    return out;
}

std::string TopPicture::name_of(const base::EndpointId& id) const {
    const auto node = nodes_.find(id);
    return node != nodes_.end() && !node->second.row.digest.name.empty() ? node->second.row.digest.name
                                                                         : id.short_hex(kShortId);
}

}  // namespace grapevine::apps

// Mesh membership and node health.

#include <array>

#include "api/c/worker.hpp"

namespace grapevine::capi {

namespace {

// Indexed by NodeEvent::Kind. Empty entries are not membership changes.
constexpr std::array<std::string_view, 11> kChanges{"joined",  "updated", "left", "died", "stale",   "suspected",
                                                    "refuted", "",        "",     "",     "expelled"};
static_assert(kChanges.size() == static_cast<std::size_t>(NodeEvent::Kind::expelled) + 1);

Item item_of(const DirectoryEntry& entry) {
    Item item{.kind = GRAPEVINE_MEMBER,
              .peer = entry.id,
              .peer_name = entry.name,
              .fields = {{"mesh", entry.mesh}, {"type", entry.type}, {"version", entry.version}}};
    for (const std::string& address : entry.addresses)
        item.fields.emplace_back("address", address);
    for (const std::string& service : entry.services)
        item.fields.emplace_back("service", service);
    return item;
}

Item item_of(const Issue& issue) {
    return {.kind = GRAPEVINE_ISSUE,
            .flags = flag_if(GRAPEVINE_IS_CRITICAL, issue.critical),
            .name = issue.code,
            .data = issue.text,
            .time_ms = issue.age.count(),
            .fields = {{"subject", issue.subject}}};
}

}  // namespace

Item Worker::self() {
    return {.kind = GRAPEVINE_MEMBER, .peer = node().id(), .peer_name = node().name(), .data = node().ticket()};
}

std::vector<Item> Worker::members() {
    std::vector<Item> items;
    for (const DirectoryEntry& entry : node().directory())
        items.push_back(item_of(entry));
    return items;
}

std::vector<Item> Worker::health() {
    std::vector<Item> items;
    for (const Issue& issue : node().issues())
        items.push_back(item_of(issue));
    return items;
}

Handle Worker::watch(std::uint64_t tag, grapevine_kind kind) {
    static_cast<void>(node());
    return watches_.emplace(reporter_.mailbox().open(kOther), Watch{tag, kind}).first->first;
}

void Worker::report_changes() {
    node_->on_event([this](const NodeEvent& event) {
        const std::string change(kChanges[static_cast<std::size_t>(event.kind)]);
        if (change.empty()) return;
        tell_watches({.kind = GRAPEVINE_MEMBER,
                      .name = change,
                      .peer = event.id,
                      .peer_name = event.name,
                      .data = event.detail});
    });
    node_->on_issue([this](const IssueEvent& event) {
        Item item = item_of(event.issue);
        if (event.kind == IssueEvent::Kind::ended) item.flags |= GRAPEVINE_HAS_ENDED;
        tell_watches(std::move(item));
    });
}

void Worker::tell_watches(Item item) {
    for (const auto& [handle, watch] : watches_) {
        item.tag = watch.tag;
        item.charge = {.lane = Lane::changes, .handle = handle};
        if (watch.kind == item.kind) reporter_.add(item);
    }
}

}  // namespace grapevine::capi

#include "services/topics/groups/groups.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::services::topics {

namespace {

constexpr std::size_t kInquiriesMax = 64;

}  // namespace

Groups::Groups(const Coordinator::Parts& parts, const Holders& holders, SubmitOp submit,
               std::function<void(Subscription&)> introduce)
    : self_(parts.reading.self),
      parts_{parts.reading.port,   parts.reading.links, parts.reading.counters,
             parts.reading.self,   parts.reading.state, holders,
             parts.searching_since},
      coordinator_(parts, std::move(submit), std::move(introduce)) {}

void Groups::join(SubscriptionId id, Membership membership) {
    consumers_.try_emplace(id, parts_, id, std::move(membership));
}

Consumer* Groups::consumer(SubscriptionId id) {
    const auto found = consumers_.find(id);
    return found == consumers_.end() ? nullptr : &found->second;
}

bool Groups::inquire(GroupQuery query) {
    if (inquiries_.size() >= kInquiriesMax) return false;
    inquiries_.emplace_back(parts_.port, parts_.links, std::move(query));
    return true;
}

wire::Patterns Groups::wanted() const {
    wire::Patterns all;
    for (const auto& [id, consumer] : consumers_)
        if (!consumer.is_abandoned()) all.push_back(consumer.membership().pattern);
    for (const GroupInquiry& inquiry : inquiries_)
        all.push_back(inquiry.pattern());
    return all;
}

void Groups::on_holder_changed(const base::EndpointId& id) {
    const auto holder = parts_.holders.find(id);
    if (id != self_) coordinator_.peers().set(id, holder == parts_.holders.end() ? nullptr : &holder->second);
    coordinator_.reconsider();
    for (auto& [number, consumer] : consumers_)
        consumer.on_holder_changed(id);
}

void Groups::on_searching_changed() {
    coordinator_.reconsider();
    for (auto& [id, consumer] : consumers_)
        consumer.reconsider();
    for (GroupInquiry& inquiry : inquiries_)
        inquiry.reconsider();
}

// The consumers go first, so that this keeper still gets their acknowledgements.
void Groups::drain() {
    for (auto& [id, consumer] : consumers_)
        consumer.leave();
    parts_.links.flush();
    coordinator_.run();
    coordinator_.drain();
}

bool Groups::is_busy() const {
    return coordinator_.is_busy() ||
           std::ranges::any_of(consumers_, [](const auto& entry) { return !entry.second.has_left(); });
}

bool Groups::has_work() const {
    return coordinator_.has_work() || std::ranges::any_of(inquiries_, &GroupInquiry::has_work) ||
           std::ranges::any_of(consumers_, [](const auto& entry) { return entry.second.has_work(); });
}

void Groups::run() {
    coordinator_.run();
    for (auto& [id, consumer] : consumers_)
        if (consumer.has_work()) consumer.run();
    std::erase_if(consumers_, [](const auto& entry) { return entry.second.is_abandoned() && entry.second.has_left(); });
    inquiries_.remove_if(
        [this](GroupInquiry& one) { return one.has_work() && one.run(parts_.holders, parts_.searching_since); });
}

void Groups::on_deadline() {
    coordinator_.on_deadline();
    for (auto& [id, consumer] : consumers_)
        if (const auto due = consumer.next_deadline(); due && *due <= parts_.port.now()) consumer.reconsider();
    for (GroupInquiry& inquiry : inquiries_)
        if (inquiry.deadline() <= parts_.port.now()) inquiry.reconsider();
}

std::optional<base::TimePoint> Groups::next_deadline() const {
    auto deadline = coordinator_.next_deadline();
    for (const auto& [id, consumer] : consumers_)
        deadline = base::earliest(deadline, consumer.next_deadline());
    for (const GroupInquiry& inquiry : inquiries_)
        deadline = base::earliest(deadline, inquiry.deadline());
    return deadline;
}

}  // namespace grapevine::services::topics

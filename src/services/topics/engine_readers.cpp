// The engine's subscribers and consumers.

#include <utility>

#include "services/topics/engine.hpp"
#include "services/topics/groups/groups.hpp"

namespace grapevine::services::topics {

base::Status Engine::check_start(const std::string& pattern, const wire::ReadStart& start) const {
    if (!start.is_by_age() && start.published_before_ms > port_.unix_ms())
        return base::invalid("the time to start at is in the future");
    return wire::check_pattern(pattern);
}

base::Result<SubscriptionId> Engine::next_subscription_id() {
    if (!store_.loaded() && store_.loaded().error().code != base::ErrorCode::busy)
        return tl::unexpected(store_.loaded().error());
    if (subscribers_.size() + groups_->consumers().size() >= kSubscriptionsMax)
        return base::fail(base::ErrorCode::exhausted, "this node has 256 subscriptions already");
    return SubscriptionId{++last_subscription_};
}

base::Result<SubscriptionId> Engine::subscribe(wire::Cursor cursor, wire::ReaderRole role) {
    const auto valid = check_start(cursor.pattern, cursor.logs.empty() ? cursor.start : wire::ReadStart());
    const auto id = valid ? next_subscription_id() : tl::unexpected(valid.error());
    if (id)
        introduce_holders(
            subscribers_.try_emplace(*id, parts(), *id, role, std::move(cursor)).first->second.subscription);
    return id;
}

base::Result<SubscriptionId> Engine::join(Membership membership) {
    if (is_draining_) return base::fail("this node is leaving");
    if (const auto checked = check(membership); !checked) return tl::unexpected(checked.error());
    const auto valid = check_start(membership.pattern, membership.start);
    const auto id = valid ? next_subscription_id() : tl::unexpected(valid.error());
    if (id) groups_->join(*id, std::move(membership));
    return id;
}

base::Status Engine::inquire(GroupQuery query) {
    if (auto valid = check_start(query.request.pattern, query.request.start); !valid) return valid;
    if (groups_->inquire(std::move(query))) return {};
    return base::fail(base::ErrorCode::exhausted, "too many requests about groups are under way");
}

std::map<std::string, std::uint64_t> Engine::group_lags() const {
    return groups_->coordinator().lags();
}

void Engine::unsubscribe(SubscriptionId id) {
    if (const auto ended = subscribers_.extract(id)) ended.mapped().subscription.sources().close_all();
    if (Consumer* consumer = groups_->consumer(id)) consumer->abandon();
}

std::optional<Item> Engine::next(SubscriptionId id) {
    const auto subscriber = subscribers_.find(id);
    return subscriber != subscribers_.end() ? subscriber->second.inbox.next() : groups_->consumer(id)->next();
}

void Engine::settle(SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why) {
    if (Consumer* consumer = groups_->consumer(id)) consumer->settle(receipt, outcome, why);
}

void Engine::on_group_link(LinkId link, const base::EndpointId& peer, wire::LogFrame first) {
    groups_->coordinator().adopt(link, peer, std::move(first));
}

void Engine::on_peer_changed(const base::EndpointId& peer) {
    holder_.on_peer_changed(peer);
    groups_->coordinator().check_rights_of(peer);
}

void Engine::on_own_rights_changed() {
    each([](Subscription& subscription) { subscription.sources().retry_all(); });
    groups_->coordinator().check_own_rights();
}

void Engine::each(const std::function<void(Subscription&)>& visit) {
    each_own(*this, visit);
    groups_->coordinator().each_subscription(visit);
}

void Engine::introduce_holders(Subscription& subscription) {
    subscription.set_searching(searching_since_);
    for (const auto& [id, holder] : holders_)
        subscription.sources().set(holder);
}

wire::Cursor Engine::cursor(SubscriptionId id) const {
    if (const Consumer* consumer = groups_->consumer(id)) return {consumer->membership().pattern};
    const Subscriber& subscriber = subscribers_.at(id);
    wire::Cursor cursor = subscriber.subscription.cursor();
    subscriber.inbox.rewind(cursor);
    return cursor;
}

SubscriptionStatus Engine::status(SubscriptionId id) const {
    if (const Consumer* consumer = groups_->consumer(id))
        return {id, {consumer->membership().pattern}, 0, consumer->awaited()};
    const Subscription& subscription = id.value == 0 ? *keeping_ : subscribers_.at(id).subscription;
    const std::uint64_t untaken = id.value == 0 ? 0 : subscribers_.at(id).inbox.events();
    return {id, subscription.patterns(), subscription.lag() + untaken, subscription.awaited()};
}

std::vector<SubscriptionStatus> Engine::statuses() const {
    std::vector<SubscriptionStatus> all;
    if (keeping_) all.push_back(status({}));
    for (const auto& [id, subscriber] : subscribers_)
        all.push_back(status(id));
    return all;
}

wire::Patterns Engine::wanted() const {
    wire::Patterns all = config_.keep;
    for (const auto& [id, subscriber] : subscribers_)
        all.push_back(subscriber.subscription.patterns().front());
    for (std::string& pattern : groups_->wanted())
        all.push_back(std::move(pattern));
    return all;
}

}  // namespace grapevine::services::topics

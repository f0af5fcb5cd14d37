#include "services/topics/engine.hpp"

#include <algorithm>
#include <utility>

#include "wire/digest.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::uint64_t kDayMs = 86'400'000;

base::Status check_start(const wire::Cursor& cursor, std::uint64_t unix_ms) {
    const auto is_later = [&](const auto& entry) { return entry.second.listed_day > unix_ms / kDayMs + 1; };
    if (std::ranges::any_of(cursor.logs, is_later) ||
        (cursor.start.kind == wire::ReadStart::Kind::stored && cursor.start.ms > unix_ms + kDayMs))
        return base::invalid("cursor: it is from the future, by this machine's clock");
    if (cursor.start.kind == wire::ReadStart::Kind::published && cursor.start.ms > unix_ms && cursor.logs.empty())
        return base::invalid("start: that time is in the future");
    return {};
}

}  // namespace

base::Status check(const Config& config) {
    if (config.keep.size() > wire::kPatternsMax) return base::invalid("keep: at most 16 patterns");
    for (const std::string& pattern : config.keep)
        if (const auto valid = wire::check_pattern(pattern); !valid)
            return base::invalid("keep: " + valid.error().message);
    if (!config.keep.empty() && !config.has_disk) return base::invalid("keep: a keeper needs a data directory");
    if (config.retention_bytes < 2 * kSegmentBytesMin) return base::invalid("retention: must be at least 8 KiB");
    if (config.retention_age < std::chrono::seconds(1) || config.retention_age > std::chrono::years(100))
        return base::invalid("retention: must be 1 s to 100 years");
    for (const auto& [tenant, bytes] : config.quotas)
        if (const auto name = wire::parse_name("quota: tenant", tenant); !name) return tl::unexpected(name.error());
    return {};
}

Engine::Subscriber::Subscriber(const Subscription::Parts& parts, SubscriptionId id, wire::ReaderRole role,
                               wire::Cursor cursor)
    : inbox(id, {cursor.pattern}, parts.port, parts.counters),
      subscription(parts, inbox, role, {cursor.pattern}, cursor) {}

Engine::Engine(Config config, Port& port, const base::SecretKey& key, base::Rng& rng)
    : config_(std::move(config)),
      port_(port),
      rng_(rng),
      self_(key.id()),
      links_(port, self_, holder_),
      store_(
          config_, port, self_, counters_, [this](DiskOp op) { return submit(std::move(op)); },
          [this](Log& log, Store::Change change) { on_changed(log, change); }),
      publisher_(config_, port, store_, key, rng, counters_),
      holder_(
          {config_, port, links_, store_, publisher_, counters_}, self_,
          [this](DiskOp op) { return submit(std::move(op)); }, [this](const auto& holder) { on_wake(holder); }),
      keeper_(port, store_, holder_, counters_) {
    for (const std::string& pattern : config_.keep)
        holdings_.keeps.add(wire::tenant_of(pattern));
}

std::uint64_t Engine::submit(DiskOp op) {
    op.number = ++last_op_;
    if (op.kind != DiskOp::Kind::read) ops_.insert(op.number);
    if (config_.has_disk)
        port_.report(std::move(op));
    else
        memory_ops_.push_back(std::move(op));
    return last_op_;
}

// Logs in memory are open at once.
void Engine::start() {
    store_.load();
    run_memory_ops();
}

void Engine::run_memory_ops() {
    for (const DiskOp& op : std::exchange(memory_ops_, {}))
        on_disk(memory_.execute(op));
}

void Engine::on_disk(DiskResult result) {
    ops_.erase(result.number);
    if (!store_.on_disk(result)) holder_.on_disk(result);
    if (store_.loaded() && !std::exchange(is_loaded_, true)) on_loaded();
}

void Engine::on_loaded() {
    for (const auto& [id, log] : store_.logs())
        if (id.publisher == self_) holdings_.publishes.add(id.tenant);
    update_holdings();
    if (config_.keep.empty() || is_draining_) return;
    keeping_.emplace(parts(), keeper_, wire::ReaderRole::keeper, config_.keep, keeper_.cursor(self_));
    introduce_holders(*keeping_);
}

void Engine::update_holdings() {
    if (!holdings_.all().empty()) set_holder({self_, holdings_});
}

void Engine::on_changed(Log& log, Store::Change change) {
    publisher_.on_changed(log, change);
    if (change == Store::Change::appended) {
        const bool is_new_epoch =
            log.segments.size() < 2 || std::prev(log.segments.end(), 2)->first.epoch != log.end().epoch;
        const bool begins_it = is_new_epoch && log.tail.back().at == 0;
        holder_.on_changed(log.id, begins_it ? Holder::Urgency::now : Holder::Urgency::lazy);
        if (log.id.publisher != self_ || holdings_.publishes.may_contain(log.id.tenant)) return;
        holdings_.publishes.add(log.id.tenant);
        return update_holdings();
    }
    if (!keeping_) return;
    if (change == Store::Change::written && log.id.publisher != self_) keeping_->tell_kept(log.id);
    if (keeper_.has_stopped() || change == Store::Change::failed) keeping_->on_room();
}

void Engine::drain() {
    is_draining_ = true;
    if (keeping_) keeping_->sources().close_all();
    keeping_.reset();
}

void Engine::stop() {
    drain();
    publisher_.run();
    store_.run();
    store_.seal_all();
    publisher_.abandon({base::ErrorCode::failed, "the node has stopped before the event was known to be safe"});
}

base::Result<wire::Position> Engine::publish(std::string_view topic, const wire::EventHeaders& headers,
                                             base::ByteView payload, std::optional<AckRequest> ack) {
    if (is_draining_) return base::fail("this node is leaving");
    return publisher_.publish(topic, headers, payload, ack);
}

base::Result<SubscriptionId> Engine::subscribe(wire::Cursor cursor, wire::ReaderRole role) {
    if (const auto valid = wire::check_pattern(cursor.pattern); !valid) return tl::unexpected(valid.error());
    if (const auto valid = check_start(cursor, port_.unix_ms()); !valid) return tl::unexpected(valid.error());
    if (!store_.loaded() && store_.loaded().error().code != base::ErrorCode::busy)
        return tl::unexpected(store_.loaded().error());
    if (subscribers_.size() >= kSubscriptionsMax)
        return base::fail(base::ErrorCode::exhausted, "this node has 256 subscriptions already");
    const SubscriptionId id{++last_subscription_};
    Subscription& subscription =
        subscribers_.try_emplace(id, parts(), id, role, std::move(cursor)).first->second.subscription;
    introduce_holders(subscription);
    return id;
}

void Engine::unsubscribe(SubscriptionId id) {
    if (const auto ended = subscribers_.extract(id)) ended.mapped().subscription.sources().close_all();
}

void Engine::introduce_holders(Subscription& subscription) {
    subscription.set_searching(searching_since_);
    for (const auto& [id, holder] : holders_)
        subscription.sources().set(holder);
}

wire::Cursor Engine::cursor(SubscriptionId id) const {
    const Subscriber& subscriber = subscribers_.at(id);
    wire::Cursor cursor = subscriber.subscription.cursor();
    subscriber.inbox.rewind(cursor);
    return cursor;
}

SubscriptionStatus Engine::status(SubscriptionId id) const {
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
    return all;
}

void Engine::set_holder(const HolderInfo& holder) {
    if (std::exchange(holders_[holder.id], holder) == holder) return;
    each(*this, [&](Subscription& subscription) { subscription.sources().set(holder); });
}

void Engine::remove_holder(const base::EndpointId& id) {
    if (holders_.erase(id) > 0) each(*this, [&](Subscription& subscription) { subscription.sources().remove(id); });
}

void Engine::set_searching(bool is_searching) {
    if (is_searching == searching_since_.has_value()) return;
    searching_since_ = is_searching ? std::optional(port_.now()) : std::nullopt;
    each(*this, [&](Subscription& subscription) { subscription.set_searching(searching_since_); });
}

void Engine::on_wake(const base::EndpointId& holder) {
    each(*this, [&](Subscription& subscription) { subscription.sources().on_wake(holder); });
}

bool Engine::has_work() const {
    bool any =
        publisher_.has_work() || holder_.has_work() || links_.has_work() || store_.has_work() || !memory_ops_.empty();
    if (!any && is_loaded_) each(*this, [&](const Subscription& one) { any = any || one.has_work(); });
    return any;
}

// Readers are served before the disk is asked, so that they get a new batch from memory.
void Engine::run() {
    publisher_.run();
    if (is_loaded_)
        each(*this, [](Subscription& subscription) {
            if (subscription.has_work()) subscription.run();
        });
    holder_.run();
    links_.flush();
    store_.run();
    run_memory_ops();
}

void Engine::on_deadline() {
    store_.on_deadline();
    holder_.on_deadline();
    each(*this, [](Subscription& subscription) { subscription.on_deadline(); });
}

std::optional<base::TimePoint> Engine::next_deadline() const {
    auto deadline = base::earliest(store_.next_deadline(), holder_.next_deadline());
    each(*this, [&](const Subscription& one) { deadline = base::earliest(deadline, one.next_deadline()); });
    return deadline;
}

}  // namespace grapevine::services::topics

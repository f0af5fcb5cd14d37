#include "services/topics/engine.hpp"

#include <algorithm>
#include <utility>

#include "base/units.hpp"
#include "kernel/wire/digest.hpp"
#include "services/topics/groups/groups.hpp"

namespace grapevine::services::topics {

base::Status check(const Config& config) {
    for (const auto& [name, patterns] : {std::pair("keep: ", &config.keep), {"keep_last: ", &config.keep_last}}) {
        if (patterns->size() > wire::kPatternsMax) return base::invalid(name + std::string("at most 16 patterns"));
        for (const std::string& pattern : *patterns)
            if (const auto valid = wire::check_pattern(pattern); !valid)
                return base::invalid(name + valid.error().message);
    }
    if (!config.keep.empty() && !config.has_disk) return base::invalid("keep: a keeper needs a data directory");
    if (!config.keep_last.empty() && !config.has_disk) return base::invalid("keep_last: it needs a data directory");
    for (const std::string& pattern : config.keep_last) {
        const auto overlaps_it = [&](const std::string& kept) { return wire::overlaps(kept, pattern); };
        if (!config.keep.empty() && std::ranges::none_of(config.keep, overlaps_it))
            return base::invalid("keep_last: '" + pattern + "' matches no topic that this keeper keeps");
    }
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
      state_(
          port, rng, [this](DiskOp op) { return submit(std::move(op)); }, [this] { return store_.inventory(); }),
      store_({config_, port, state_, counters_, *this}, self_, [this](DiskOp op) { return submit(std::move(op)); }),
      publisher_({config_, port, store_, state_, key, rng, counters_},
                 [this](DiskOp op) { return submit(std::move(op)); }),
      peer_gaps_(config_, store_, state_),
      holder_(
          {config_, port, links_, store_, state_, publisher_, peer_gaps_, counters_}, self_,
          [this](DiskOp op) { return submit(std::move(op)); }, *this),
      keeper_({config_, port, store_, publisher_, holder_, peer_gaps_, counters_}, self_),
      watch_({config_, port, store_, state_, publisher_, sole_}, [this] { return away_keepers(config_.keep); }),
      hand_over_({config_, port, state_, publisher_, holder_, counters_}),
      groups_(std::make_unique<Groups>(
          Coordinator::Parts{config_, parts(), store_, publisher_, searching_since_, keeping_}, holders_,
          [this](DiskOp op) { return submit(std::move(op)); },
          [this](Subscription& subscription) { introduce_holders(subscription); })) {
    for (const std::string& pattern : config_.keep)
        holdings_.keeps.add(wire::tenant_of(pattern));
}

Engine::~Engine() = default;

bool Engine::is_busy() const {
    return !ops_.empty() || has_work() || (is_draining_ && groups_->is_busy());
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

// Without a disk, loading completes within this call.
void Engine::start() {
    hand_over_.on_start();
    store_.load();
    run_memory_ops();
}

void Engine::run_memory_ops() {
    for (const DiskOp& op : std::exchange(memory_ops_, {}))
        on_disk(memory_.execute(op));
}

void Engine::on_disk(DiskResult result) {
    ops_.erase(result.number);
    if (const auto file = result.files.find(std::string(kGroupsFile)); file != result.files.end())
        groups_file_bytes_ = file->second;
    GroupTable& groups = groups_->coordinator().table();
    if (const bool groups_were_loaded = groups.is_loaded(); groups.on_disk(result)) {
        if (const auto damage = groups.take_damage()) on_incident({"damaged groups", *damage});
        if (!groups_were_loaded) retire_left_over_groups();
        if (!sole_.groups.empty()) is_sole_stale_ = true;  // One may have been deleted.
        return groups_->coordinator().reconsider();
    }
    if (!store_.on_disk(result) && !state_.on_disk(result) && !publisher_.on_disk(result)) holder_.on_disk(result);
    if (store_.loaded() && !std::exchange(is_loaded_, true)) on_loaded();
}

// Whether this node fetches what the log lacks. A keeper does that for its own logs too.
bool Engine::is_healed(const wire::LogId& log) const {
    return log.publisher != self_ || !wire::within_tenant(config_.keep, log.tenant).empty();
}

void Engine::on_loaded() {
    publisher_.load();
    groups_->coordinator().table().load(groups_file_bytes_);
    for (const auto& [id, log] : store_.logs()) {
        if (id.publisher == self_) holdings_.publishes.add(id.tenant);
        if (is_healed(id)) watch_.on_copy_changed(log);
        watch_.on_retained_changed(log);
    }
    retire_unkept();
    find_sole_copies();
    check_publish_grants();
    if (!holdings_.all().empty()) watch_.look_now();
    update_holdings();
    if (config_.keep.empty() || is_draining_) return;
    for (const auto& [id, log] : store_.logs())
        if (!wire::within_tenant(config_.keep, id.tenant).empty()) keeper_.review_room(log);
    keeping_.emplace(parts(), keeper_, wire::ReaderRole::keeper, config_.keep, keeper_.cursor());
    introduce_holders(*keeping_);
    for (const auto& [id, leaf] : leaves_)
        keeping_->sources().set(leaf);
}

void Engine::set_publish_grants(wire::Patterns patterns) {
    publish_grants_ = std::move(patterns);
    if (is_loaded_) check_publish_grants();
}

void Engine::check_publish_grants() {
    const wire::Patterns before = std::exchange(state_.publish_grants(), publish_grants_);
    if (before == publish_grants_) return;
    publisher_.limit_to(publish_grants_);
    publisher_.each_log([&](const Log&, const Copies&) { state_.save_soon(); });
    watch_.on_publish_grants(before, publish_grants_);
}

void Engine::update_holdings() {
    if (!holdings_.all().empty()) set_holder({self_, holdings_});
}

void Engine::on_appended(const Log& log) {
    const wire::Run& batch = log.tail.back().run;
    const bool is_in_order = batch.to == log.end;
    // Keepers do not fetch a restored batch, so they confirm it only if the log is listed again.
    const bool is_restored = log.id.publisher == self_ && publisher_.copies(log.id)->is_restored(batch.from);
    const bool is_routine = is_in_order && batch.previous_epoch == batch.from.epoch && !is_restored;
    holder_.on_changed(log.id, is_routine ? Holder::Urgency::lazy : Holder::Urgency::now);
    if (log.id.publisher != self_) {
        if (is_in_order) peer_gaps_.on_appended(log);
        const Extent* before = log.extent_after({batch.previous_epoch, batch.from.offset - 1});
        if (batch.previous_epoch != 0 && (before == nullptr || before->from >= batch.previous_end()))
            watch_.on_copy_changed(log);
        return;
    }
    if (holder_.is_waking()) hand_over_.on_news();
    if (publisher_.copies(log.id)->wanted() > 0) watch_.look_soon();
    const bool wants_all = holdings_.wants_all_keepers || (port_.is_leaf() && publisher_.copies(log.id)->wanted() > 1);
    if (holdings_.publishes.may_contain(log.id.tenant) && wants_all == holdings_.wants_all_keepers) return;
    holdings_.wants_all_keepers = wants_all;
    holdings_.publishes.add(log.id.tenant);
    hand_over_.on_news();
    update_holdings();
}

void Engine::on_compacted(const Log& log) {
    holder_.on_changed(log.id, Holder::Urgency::now);
    if (!holdings_.sole.empty()) is_sole_stale_ = true;
    if (keeping_) keeping_->on_compacted(log.id);
}

void Engine::on_changed(Log& log, Store::Change change) {
    using enum Store::Change;
    if (change == indexed || change == cleared) holder_.on_indexed(log.id);
    if (change == indexed) return;
    if (change == compacted || change == doubted) watch_.on_retained_changed(log);
    if (change == compacted) return on_compacted(log);
    if (change == doubted) return holder_.on_changed(log.id, Holder::Urgency::now);
    publisher_.on_changed(log, change);
    if (change == appended) return on_appended(log);
    if (change == revised) holder_.on_changed(log.id, Holder::Urgency::now);
    if ((change == written || change == failed) && log.id.publisher == self_ && publisher_.uses_ids(log.id))
        holder_.on_changed(log.id, change == failed ? Holder::Urgency::now : Holder::Urgency::lazy);
    if (change == expired || change == forgotten) holder_.on_changed(log.id, Holder::Urgency::idle);
    if (change == revised && is_healed(log.id)) watch_.on_copy_changed(log);
    if (change == expired && log.id.publisher == self_ && watch_.has_issues()) watch_.look_soon();
    if (change == expired && !holdings_.sole.empty()) is_sole_stale_ = true;
    if (!keeping_) return;
    if (change == revised) keeping_->on_copy_revised(log.id);
    if (change == revised || (change == expired && log.floor <= log.purge_until)) keeping_->review_hand_overs();
    if (keeper_.has_stopped() || change == failed) keeping_->on_room();
    if (keeper_.has_stopped()) change == forgotten ? keeper_.on_log_forgotten() : (void)keeper_.review_room(log);
    if (change == failed) return;
    if (change == written) keeper_.on_written(log);
    if (change != written && change != cleared) keeping_->set_done(log.id, log.done());
    // A publisher answers a retried event from the last confirmation, so tell it when expiry has invalidated that.
    const bool may_be_retried = change == expired &&
                                std::cmp_less(state_.age_ms(log.inventory.newest_ms), base::in_ms(kIdWindow)) &&
                                log.tail.empty();
    if (change == written || change == revised || change == cleared || may_be_retried) keeping_->tell_kept(log.id);
}

wire::Position Engine::awaited_from(const Log& log) const {
    if (log.id.publisher != self_) return wire::kBeyondAll;
    const Copies* copies = publisher_.copies(log.id);
    return copies != nullptr ? copies->awaited_from() : Copies(log, state_).awaited_from();
}

// A log is not forgotten while another holder offers its events, because its tombstone stops us copying them again.
void Engine::forget_expired_logs() {
    if (store_.expired_logs() <= expired_logs_max_ || !is_loaded_ || (keeping_ && !keeping_->is_settled())) return;
    store_.forget_expired(kDormantLogsMax,
                          [&](const wire::LogId& log) { return !keeping_ || !keeping_->is_offered(log); });
    expired_logs_max_ = std::max(kDormantLogsMax, store_.expired_logs()) + kDormantLogsMax / 16;
}

base::Result<Purged> Engine::purge(const Purge& what) {
    if (!store_.loaded()) return tl::unexpected(store_.loaded().error());
    publisher_.run();
    const auto matches = [&](const wire::LogId& id) {
        return (what.tenant.empty() || id.tenant == what.tenant) &&
               what.publisher.value_or(id.publisher) == id.publisher;
    };
    std::vector<wire::LogId> logs;
    for (const auto& [id, log] : store_.logs())
        if (matches(id)) logs.push_back(id);
    Purged purged;
    if (!what.publisher) purged.groups = purge_left_over_groups(what.tenant);
    if (!peer_gaps_.purge(matches) && logs.empty() && purged.groups == 0)
        return base::fail(base::ErrorCode::not_found,
                          "this node has no log" + (what.tenant.empty() ? "" : " of tenant '" + what.tenant + "'") +
                              (what.publisher ? " by publisher " + what.publisher->short_hex() : ""));
    for (const wire::LogId& id : logs) {
        Log& log = *store_.find(id);
        purged.events += log.events_from({});
        log.purge_until = log.end;
        purged.events += store_.purge_retained(log);
        store_.purge(log);
        groups_->coordinator().on_purged(id);
    }
    return purged;
}

void Engine::set_keeper(const base::EndpointId& id, const wire::KnownKeeper& keeper) {
    if (id == self_ || !state_.set_keeper(id, keeper)) return;
    if (!holdings_.retired.empty()) is_sole_stale_ = true;
    if (keeper.awaited().empty()) successors_.erase(id);
    // A returning keeper does not know that we forgot its confirmations. Listing the logs makes it confirm them again.
    if (keeper.keeps.empty())
        publisher_.forget_keeper(id);
    else
        publisher_.each_log([&](const Log& log, const Copies&) { holder_.on_changed(log.id, Holder::Urgency::now); });
    if (!holdings_.all().empty()) watch_.look_soon();
    each([](Subscription& subscription) { subscription.on_awaited_changed(); });
}

bool Engine::forget_keeper(const base::EndpointId& id) {
    const bool was_known = state_.keepers().contains(id);
    set_keeper(id, {});
    return was_known;
}

// Registers keepers of other meshes. Those of the local mesh are known from their digests.
void Engine::on_keeper_link(const base::EndpointId& keeper, const wire::Patterns& patterns) {
    if (port_.is_member(keeper) || state_.keepers().contains(keeper)) return;
    wire::KnownKeeper known{{}, true};
    for (const std::string& pattern : patterns)
        known.keeps.add(wire::tenant_of(pattern));
    set_keeper(keeper, known);
}

std::vector<base::EndpointId> Engine::away_keepers(const wire::Patterns& patterns) const {
    std::vector<base::EndpointId> away;
    for (const auto& [id, keeper] : state_.keepers())
        if (!keeper.is_remote && !port_.is_member(id) && keeper.awaited().may_match(patterns)) away.push_back(id);
    return away;
}

void Engine::drain() {
    if (std::exchange(is_draining_, true)) return;
    groups_->drain();
    publisher_.run();
    hand_over_.begin();
    if (!store_.logs().empty() || !state_.peer_gaps().empty()) state_.save();
    if (keeping_) keeping_->sources().close_all();
    keeping_.reset();
}

void Engine::stop() {
    drain();
    publisher_.run();
    store_.run();
    store_.seal_all();
    hand_over_.end();
    publisher_.abandon({base::ErrorCode::failed, "the node has stopped before the event was known to be safe"});
}

base::Result<wire::Position> Engine::publish(std::string_view topic, const wire::EventHeaders& headers,
                                             base::ByteView payload, std::optional<AckRequest> ack) {
    if (is_draining_) return base::fail("this node is leaving");
    return publisher_.publish(topic, headers, payload, ack);
}

void Engine::set_holder(const HolderInfo& holder) {
    if (holder.id != self_) hand_over_.on_member();
    peer_gaps_.on_holdings(holder.id, holder.holdings);
    // Other keepers copy a leaf's events from its parent. So the leaf awaits them no more than those of other meshes.
    const bool is_indirect = port_.is_leaf() && !holder.is_attached;
    if (!holder.is_remote) set_keeper(holder.id, {holder.holdings.keeps, is_indirect, holder.holdings.sole});
    if (port_.is_leaf() && holder.is_attached)
        for (const auto& [id, keeper] : std::map(state_.keepers()))
            if (id != holder.id) set_keeper(id, {keeper.keeps, true, keeper.sole});
    if (!holder.is_remote && holder.id != self_ && !port_.is_leaf())
        holder_.refer_to(holder, Holder::Audience::own_leaves);
    if (holder.holdings.all().empty() && !holder.is_seed) return remove_holder(holder.id);
    if (std::exchange(holders_[holder.id], holder) == holder) return;
    review_sole_copies(holder.id);
    each([&](Subscription& subscription) { subscription.sources().set(holder); });
    groups_->on_holder_changed(holder.id);
}

// Only the keeper reads from it directly. This node's subscribers are referred to it, as those of other nodes are.
void Engine::set_leaf(const HolderInfo& leaf) {
    const bool is_gone = leaf.holdings.publishes.empty();
    if (is_gone ? leaves_.erase(leaf.id) == 0 : std::exchange(leaves_[leaf.id], leaf) == leaf) return;
    introduce_leaf(leaf);
    // The node may have come back as a member before its attachment ended.
    if (is_gone && holders_.contains(leaf.id)) set_holder(holders_.extract(leaf.id).mapped());
    holdings_.publishes.add(leaf.holdings.publishes);
    update_holdings();
}

void Engine::introduce_leaf(const HolderInfo& leaf) {
    holder_.refer_to(leaf, Holder::Audience::all);
    if (keeping_) keeping_->sources().set(leaf);
}

void Engine::remove_holder(const base::EndpointId& id) {
    const auto leaf = leaves_.find(id);
    if (leaf == leaves_.end()) holder_.refer_to({id, {}}, Holder::Audience::own_leaves);
    if (keeping_ && state_.keepers().contains(id)) watch_.look_soon();
    if (!state_.keepers().contains(id)) successors_.erase(id);
    review_sole_copies(id);
    peer_gaps_.on_holdings(id, {});
    if (holders_.erase(id) > 0) {
        each([&](Subscription& subscription) { subscription.sources().remove(id); });
        groups_->on_holder_changed(id);
    }
    // The node may have come back as a leaf before its entry in the directory ended.
    if (leaf != leaves_.end()) introduce_leaf(leaf->second);
}

void Engine::set_searching(bool is_searching) {
    if (!is_searching && !std::exchange(has_searched_, true)) {
        hand_over_.on_joined();
        store_.review_expiry();
    }
    each([](Subscription& subscription) { subscription.on_awaited_changed(); });
    groups_->on_searching_changed();
    if (is_searching == searching_since_.has_value()) return;
    searching_since_ = is_searching ? std::optional(port_.now()) : std::nullopt;
    each([&](Subscription& subscription) { subscription.set_searching(searching_since_); });
}

void Engine::on_wake(const base::EndpointId& holder) {
    each([&](Subscription& subscription) { subscription.sources().on_wake(holder); });
}

bool Engine::has_work() const {
    bool any = publisher_.has_work() || holder_.has_work() || links_.has_work() || store_.has_work() ||
               !memory_ops_.empty() || is_sole_stale_ || groups_->has_work();
    if (!any && is_loaded_) each_own(*this, [&](const Subscription& one) { any = any || one.has_work(); });
    return any;
}

// Serves readers before submitting disk writes, so that they get a new batch from memory.
void Engine::run() {
    publisher_.run();
    if (is_loaded_)
        each_own(*this, [](Subscription& subscription) {
            if (subscription.has_work()) subscription.run();
        });
    groups_->run();
    take_group_receipts();
    forget_expired_logs();
    holder_.run();
    if (is_sole_stale_) find_sole_copies();
    links_.flush();
    store_.run();
    run_memory_ops();
}

void Engine::on_deadline() {
    store_.on_deadline();
    forget_expired_logs();
    holder_.on_deadline();
    watch_.on_deadline();
    groups_->on_deadline();
    each([](Subscription& subscription) { subscription.on_deadline(); });
}

std::optional<base::TimePoint> Engine::next_deadline() const {
    auto deadline = base::earliest(base::earliest(store_.next_deadline(), holder_.next_deadline()),
                                   base::earliest(watch_.next_deadline(), hand_over_.next_deadline()));
    const auto consider = [&](const Subscription& one) { deadline = base::earliest(deadline, one.next_deadline()); };
    each_own(*this, consider);
    groups_->coordinator().each_subscription(consider);
    return base::earliest(deadline, groups_->next_deadline());
}

}  // namespace grapevine::services::topics

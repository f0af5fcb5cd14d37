#pragma once

// All of a node's event streams, without input or output: its logs, what it serves of them, its keeper and its
// subscriptions. docs/concepts/topics.md says what is promised, and docs/design/0010-topics.md how.
//
// Inputs only note what is to be done. The owner calls run() for as long as has_work() holds, at the end of a turn.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "services/topics/copy_watch.hpp"
#include "services/topics/groups/group_types.hpp"
#include "services/topics/hand_over.hpp"
#include "services/topics/holder.hpp"
#include "services/topics/inbox.hpp"
#include "services/topics/keeper.hpp"
#include "services/topics/memory_disk.hpp"
#include "services/topics/publisher.hpp"

namespace grapevine::services::topics {

class Groups;

inline constexpr std::size_t kSubscriptionsMax = 256;

// Errors name the setting and the rule.
base::Status check(const Config& config);

struct SubscriptionStatus {
    SubscriptionId id;  // 0 for the keeper's subscription.
    wire::Patterns patterns;
    std::uint64_t lag = 0;  // Known events not yet consumed.
    std::vector<Awaited> awaited;
};

// Selects the logs to delete on this node. An unset tenant or publisher matches all. A wildcard as the
// tenant selects no log, but the groups whose pattern begins with it.
struct Purge {
    std::string tenant{};
    std::optional<base::EndpointId> publisher{};
};

struct Purged {
    std::uint64_t events = 0;
    std::uint64_t groups = 0;  // Only those whose pattern this node no longer keeps are purged.
};

class Engine final : private Store::Listener, private Holder::Listener {
public:
    // Arguments passed by reference must outlive this object. `config` must have passed check().
    Engine(Config config, Port& port, const base::SecretKey& key, base::Rng& rng);
    ~Engine();
    Engine(const Engine&) = delete;
    Engine& operator=(const Engine&) = delete;

    void start();
    // Stops accepting events and flushes pending writes. is_busy() is true until they finish. hand_over() waits for
    // other nodes.
    void drain();
    [[nodiscard]] bool is_busy() const;
    [[nodiscard]] const HandOver& hand_over() const { return hand_over_; }
    void skip_hand_over() { hand_over_.skip(); }
    // Fails the acknowledgements that are left, and seals the logs.
    void stop();

    void withdraw(std::uint64_t client) { publisher_.withdraw(client); }
    // Fails in the same ways as Publisher::publish().
    base::Result<wire::Position> publish(std::string_view topic, const wire::EventHeaders& headers,
                                         base::ByteView payload, std::optional<AckRequest> ack);
    // The cursor names the pattern. An inspector gets a Description of each log in place of events. Errors: invalid
    // (pattern, a time in the future), exhausted (kSubscriptionsMax).
    base::Result<SubscriptionId> subscribe(wire::Cursor cursor, wire::ReaderRole role);
    // Subscribes as a member of a consumer group. It fails as subscribe() does.
    base::Result<SubscriptionId> join(Membership membership);
    // Errors: invalid (pattern, a time in the future), exhausted. After an error there is no callback.
    base::Status inquire(GroupQuery query);
    // The events that each group of this keeper has still to settle, by "TENANT/NAME".
    [[nodiscard]] std::map<std::string, std::uint64_t> group_lags() const;
    void unsubscribe(SubscriptionId id);
    // The next four methods require a subscription that has not ended.
    [[nodiscard]] std::optional<Item> next(SubscriptionId id);
    void settle(SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why);
    // The cursor just past the items that next() has returned. That of a group's member is empty.
    [[nodiscard]] wire::Cursor cursor(SubscriptionId id) const;
    [[nodiscard]] SubscriptionStatus status(SubscriptionId id) const;
    [[nodiscard]] std::vector<SubscriptionStatus> statuses() const;

    // For this node's digest.
    [[nodiscard]] const wire::Holdings& holdings() const { return holdings_; }
    // The patterns of all subscriptions, and of the keeper.
    [[nodiscard]] wire::Patterns wanted() const;
    void set_holder(const HolderInfo& holder);
    // The peer may be reachable again, or have other rights.
    void on_peer_changed(const base::EndpointId& peer);
    // This node may now be allowed what it was refused.
    void on_own_rights_changed();
    void remove_holder(const base::EndpointId& id);
    // For a leaf that is attached to this node. If it publishes nothing, it is removed.
    void set_leaf(const HolderInfo& leaf);
    void set_searching(bool is_searching);
    // Sets the patterns that this node may publish to; at most wire::kPatternsMax.
    void set_publish_grants(wire::Patterns patterns);
    // Forgets a keeper that is not expected to return. Returns false if it was not a known keeper.
    bool forget_keeper(const base::EndpointId& id);
    // Errors: not_found, busy (the logs are being opened).
    base::Result<Purged> purge(const Purge& what);
    [[nodiscard]] wire::Shortfall shortfall() const { return watch_.shortfall(); }
    [[nodiscard]] const StateFile& state() const { return state_; }

    [[nodiscard]] Links& links() { return links_; }
    [[nodiscard]] const Config& config() const { return config_; }
    [[nodiscard]] Holder& holder() { return holder_; }
    [[nodiscard]] const Store& store() const { return store_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    void on_disk(DiskResult result);

    [[nodiscard]] bool has_work() const;
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct Subscriber {
        Subscriber(const Subscription::Parts& parts, SubscriptionId id, wire::ReaderRole role, wire::Cursor cursor);
        Inbox inbox;
        Subscription subscription;
    };

    struct Successor {  // What another keeper has taken over.
        wire::Patterns patterns;
        std::set<wire::GroupId> groups;
    };

    std::uint64_t submit(DiskOp op);
    void on_changed(Log& log, Store::Change change) override;
    void on_appended(const Log& log);
    void on_compacted(const Log& log);
    [[nodiscard]] bool is_healed(const wire::LogId& log) const;
    void on_incident(const Incident& incident) override { watch_.on_incident(incident); }
    [[nodiscard]] wire::Position awaited_from(const Log& log) const override;
    [[nodiscard]] bool knows_mesh() const override { return has_searched_; }
    void on_wake(const base::EndpointId& holder) override;
    void on_keeper_link(const base::EndpointId& keeper, const wire::Patterns& patterns) override;
    [[nodiscard]] std::vector<base::EndpointId> away_keepers(const wire::Patterns& patterns) const override;
    void on_kept() override { watch_.look_soon(); }
    void on_taken_over(const base::EndpointId& keeper, const wire::Patterns& patterns) override;
    void on_group_link(LinkId link, const base::EndpointId& peer, wire::LogFrame first) override;
    [[nodiscard]] base::Status check_start(const std::string& pattern, const wire::ReadStart& start) const;
    base::Result<SubscriptionId> next_subscription_id();
    void set_keeper(const base::EndpointId& id, const wire::KnownKeeper& keeper);
    void forget_expired_logs();
    void run_memory_ops();
    void on_loaded();
    void retire_unkept();
    void retire_left_over_groups();
    void find_sole_copies();
    [[nodiscard]] bool any_keeper_may_have(const wire::GroupId& group);
    void review_sole_copies(const base::EndpointId& holder);
    void take_group_receipts();
    std::uint64_t purge_left_over_groups(const std::string& tenant);
    void check_publish_grants();
    void update_holdings();
    void introduce_holders(Subscription& subscription);
    [[nodiscard]] Subscription::Parts parts() { return {port_, links_, rng_, counters_, self_, state_}; }
    void introduce_leaf(const HolderInfo& leaf);
    // each_own() calls `visit` with the subscriptions of the keeper and the subscribers, each() also with those of
    // groups.
    void each(const std::function<void(Subscription&)>& visit);
    static void each_own(auto& engine, auto visit) {
        if (engine.keeping_) visit(*engine.keeping_);
        for (auto& [id, subscriber] : engine.subscribers_)
            visit(subscriber.subscription);
    }

    Config config_;
    Port& port_;
    base::Rng& rng_;
    base::EndpointId self_;
    Counters counters_;
    MemoryDisk memory_;
    std::vector<DiskOp> memory_ops_;
    std::set<std::uint64_t> ops_;  // Disk operations in progress, excluding reads.
    std::uint64_t last_op_ = 0, last_subscription_ = 0;
    Links links_;
    StateFile state_;
    Store store_;
    Publisher publisher_;
    PeerGaps peer_gaps_;
    Holder holder_;
    Keeper keeper_;
    CopyWatch watch_;
    HandOver hand_over_;
    std::size_t expired_logs_max_ = kDormantLogsMax;  // Threshold for forgetting expired logs.
    wire::Holdings holdings_;
    wire::Patterns publish_grants_{"**"};
    std::map<base::EndpointId, Successor> successors_;  // Known keepers, and members.
    SoleCopies sole_;
    bool is_sole_stale_ = false;
    std::map<base::EndpointId, HolderInfo> holders_;  // Bounded by the size of the directories.
    std::map<base::EndpointId, HolderInfo> leaves_;
    std::optional<base::TimePoint> searching_since_;
    bool is_loaded_ = false, is_draining_ = false, has_searched_ = false;
    std::optional<Subscription> keeping_;
    std::map<SubscriptionId, Subscriber> subscribers_;
    std::unique_ptr<Groups> groups_;
    std::uint64_t groups_file_bytes_ = 0;
};

}  // namespace grapevine::services::topics

#pragma once

// A keeper's side of consumer groups: it admits consumers, decides whether this keeper serves their group, records the
// progress, and answers operators.
//
// Rules
//  1. A keeper serves a group only if it keeps the whole pattern, may subscribe to it, and may publish its dead
//     letters. A consumer or an operator needs the right to subscribe to it.
//  2. Before it serves a group, a keeper asks the others for their records. If one serves the group, or is about to and
//     has the lower rank, the consumers are sent there, unless they insist.
//  3. If two keepers find that both serve a group, one without consumers gives way, or else the one with the higher
//     rank. That one first sends its progress, and does not give way within kInsistedFor of a consumer that has
//     insisted.
//  4. A group is served for kLinger after its last consumer. So the failures of an event are still counted when it has
//     crashed the only one.
//  5. To a node of a peered mesh, a group NAME is the group MESH--NAME. So it can neither take the events of this
//     mesh's groups nor move them, and its mesh has few groups of its own. These read only from this mesh's holders,
//     like that node's subscriptions, and not what this keeper may read elsewhere.
//  6. A keeper makes no group whose name it knows with another pattern of the tenant, if it may serve that and the
//     consumer may subscribe to it. If two such groups arise all the same, both stay.
//  7. A start by age means something only to the group's first subscription. The positions that this finds are saved
//     before a consumer is told that it has caught up, and before a rewind is confirmed unless that takes
//     kSilenceMax. A later subscription reads the other logs from their oldest events, and says so.
//  8. Before it lists groups, a keeper asks the idle publishers for news, for up to kListingPatience. One that cannot
//     wake it would otherwise be missing from the lag, unnoticed. Idle consumers are listed only if they answer too.
//  9. The first consumer of a group that is from a backup is warned. Nobody knows where the logs of the lost keeper
//     ended, so no gap may come for the events that only that one had.

#include <map>
#include <memory>
#include <set>

#include "services/topics/groups/dispatcher.hpp"
#include "services/topics/groups/group_peers.hpp"
#include "services/topics/publisher.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kGroupClientsMax = 16384, kGroupClientsOfPeerMax = 256;
// These are our own choice.
inline constexpr base::Duration kInsistedFor = std::chrono::minutes(1), kLinger = std::chrono::minutes(5);
inline constexpr base::Duration kProgressEvery = std::chrono::milliseconds(200);
inline constexpr base::Duration kListingPatience = std::chrono::seconds(2);  // Well within an operator's 5 s.

class Coordinator final : private LinkOwner, private GroupPeers::Listener, private DeadLetters {
public:
    struct Parts {  // All of these must outlive the coordinator.
        const Config& config;
        Subscription::Parts reading;
        Store& store;
        Publisher& publisher;
        const std::optional<base::TimePoint>& searching_since;
        std::optional<Subscription>& keeping;  // With which this keeper copies events.
    };
    // `introduce` tells a new subscription of the holders.
    Coordinator(const Parts& parts, SubmitOp submit, std::function<void(Subscription&)> introduce);

    [[nodiscard]] GroupTable& table() { return table_; }
    [[nodiscard]] GroupPeers& peers() { return peers_; }
    void each_subscription(const std::function<void(Subscription&)>& visit) const;
    // Takes over a link whose first frame was JoinGroup, ManageGroups or ShareGroups.
    void adopt(LinkId link, const base::EndpointId& peer, wire::LogFrame first);
    void check_rights_of(const base::EndpointId& peer);
    // Gives up the groups that this keeper may no longer serve.
    void check_own_rights();
    // Drops the events of the log that wait for consumers.
    void on_purged(const wire::LogId& log);
    void reconsider() { is_dirty_ = true; }
    // Ends all service, and has the progress saved and shared.
    void drain();
    [[nodiscard]] bool is_busy() const { return peers_.is_sending(); }
    [[nodiscard]] std::map<std::string, std::uint64_t> lags() const;

    [[nodiscard]] bool has_work() const;
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct Client {
        base::EndpointId peer;
        wire::LogFrame first;
        std::string prefix;                           // Of the names of its groups.
        std::optional<wire::GroupId> group{};         // The session that it waits for, or is a consumer of.
        std::optional<std::uint64_t> awaited_save{};  // An operator is answered when its change is on disk.
        std::optional<base::TimePoint> close_at{};
        bool was_warned = false;  // That the start of its group is not on disk.

        // The prefix alone would also match the groups of a mesh whose name begins with it.
        [[nodiscard]] bool may_use(std::string_view name) const {
            return prefix.empty() || (name.starts_with(prefix) && check_group_name(name.substr(prefix.size())));
        }
    };
    struct Session {
        StoredGroup* stored = nullptr;
        base::TimePoint began;
        std::set<LinkId> clients{};
        // While it asks the other keepers:
        std::optional<base::TimePoint> ask_until{};
        std::optional<base::EndpointId> other{};
        // While it serves:
        std::unique_ptr<Dispatcher> dispatcher{};
        std::unique_ptr<Subscription> subscription{};
        std::optional<base::TimePoint> progress_at{};
        base::TimePoint linger_until{}, insisted_until{};
        std::optional<std::uint64_t> start_save{};  // The save that has the group's start. Absent until that is found.
        bool has_lost_start = false;                // And no consumer was told yet.
    };

    void on_ready(LinkId link) override { ready_.insert(link); }
    void on_closed(LinkId link, const LinkEnd& end) override;
    void on_update(const base::EndpointId& keeper, const wire::GroupUpdate& update) override;
    void on_asked(const base::EndpointId& keeper, const wire::GroupId& group) override;
    base::Result<wire::Position> publish(const std::string& topic, const wire::EventHeaders& headers,
                                         base::ByteView payload) override;
    [[nodiscard]] bool is_safe(const std::string& topic, wire::Position position, base::TimePoint published) override;

    void read(LinkId link);
    void detach(LinkId link, Dispatcher::Departure departure);
    void finish(LinkId link, wire::GroupAnswer answer);
    [[nodiscard]] std::optional<std::string> why_not_to_serve(const wire::GroupId& id) const;
    // Returns the refusal, if the client may not use the group here.
    [[nodiscard]] std::optional<wire::GroupAnswer> refusal(const Client& client, const wire::GroupId& id);
    void join(LinkId link, Client& client, const wire::JoinGroup& request);
    void admit(LinkId link, Session& session);
    [[nodiscard]] std::optional<std::string> why_not_to_create(const wire::GroupRecord& record,
                                                               const Client& client) const;
    void decide(const wire::GroupId& id, Session& session);
    void begin_generation(StoredGroup& group, const wire::ReadStart& start);
    void serve(Session& session);
    void note_progress(Session& session);
    [[nodiscard]] bool has_saved_start(Session& session);
    void warn_of_unsaved_start(const Session& session);
    void end_session(const wire::GroupId& id, const wire::GroupAnswer& answer);
    [[nodiscard]] bool is_outranked_by(const base::EndpointId& keeper, const wire::GroupId& group) const;
    bool has_come(base::TimePoint time);

    // coordinator_operators.cpp
    void manage(LinkId link, Client& client, const wire::ManageGroups& request);
    [[nodiscard]] bool is_seeking_start(const Client& client);
    void begin_listing(LinkId link, const Client& client);
    void list(LinkId link);
    [[nodiscard]] bool is_shown_to(const Client& client, const wire::GroupId& id, const StoredGroup& group) const;
    [[nodiscard]] bool is_asking_idle() const;
    [[nodiscard]] wire::GroupDescribed describe(const wire::GroupId& id, const StoredGroup& group) const;

    Parts parts_;
    Port& port_;
    Links& links_;
    std::function<void(Subscription&)> introduce_;
    GroupTable table_;
    GroupPeers peers_;
    std::map<LinkId, Client> clients_;
    std::set<LinkId> ready_, unread_;             // The latter's first frames wait for the table.
    std::set<LinkId> ending_;                     // They have `close_at`.
    std::map<LinkId, base::TimePoint> listings_;  // Operators of rule 8, and when each is answered at the latest.
    std::map<wire::GroupId, Session> sessions_;
    std::optional<base::TimePoint> deadline_;
    bool is_dirty_ = false, is_draining_ = false;
};

}  // namespace grapevine::services::topics

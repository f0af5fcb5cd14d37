#pragma once

// Copies the records of groups between the keepers of one mesh.
//
// Rules
//  1. A keeper sends what it has changed to each other keeper that may keep the group's pattern. Of what it has
//     received, it passes on only a new generation. To a keeper that is new, has restarted or was out of its sight, it
//     sends all its records.
//  2. A link is closed after kParkAfter without a change. Only that orderly end confirms what was sent, so idle groups
//     need no connection.
//  3. A keeper takes a record only from a member of its mesh that may keep the pattern, and only if it keeps that
//     itself or has the group already.
//  4. A former keeper counts as one here. So it hands its records over like its events, and they do not go stale.
//  5. A group is *left over* if this node no longer keeps all of its pattern. With each such record it asks for a
//     *receipt*, which a keeper of the pattern gives when it has the record on disk. One that has declined is asked
//     again when one of its groups has a new generation, since it may have lacked room. A record that it merely sends
//     again does not count, or two that decline each other's groups would never stop.

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "services/topics/groups/group_table.hpp"
#include "services/topics/groups/group_types.hpp"
#include "services/topics/links.hpp"

namespace grapevine::services::topics {

struct GroupReceipt {
    base::EndpointId keeper;
    wire::GroupId group;
    bool is_given = false;
};

class GroupPeers final : private LinkOwner {
public:
    class Listener {
    public:
        virtual void on_update(const base::EndpointId& keeper, const wire::GroupUpdate& update) = 0;
        // The keeper is about to serve the group.
        virtual void on_asked(const base::EndpointId& keeper, const wire::GroupId& group) = 0;

    protected:
        ~Listener() = default;
    };
    // Arguments passed by reference must outlive this object.
    GroupPeers(Port& port, Links& links, GroupTable& table, Listener& listener, const base::EndpointId& self,
               const wire::Patterns& keep)
        : port_(port), links_(links), table_(table), listener_(listener), self_(self), keep_(keep) {}

    // `holder` is null if the node has gone.
    void set(const base::EndpointId& id, const HolderInfo* holder);
    void adopt(LinkId link, const base::EndpointId& peer);
    // Asks for the group's record until each keeper has answered or gone, or until stop_asking().
    void ask(const std::string& name, const std::string& pattern);
    void stop_asking(const wire::GroupId& group);
    [[nodiscard]] bool is_asking(const wire::GroupId& group) const;
    [[nodiscard]] bool any_may_keep(const std::string& pattern);
    // Whether a keeper that may keep the left-over group has not declined it.
    [[nodiscard]] bool any_may_take(const wire::GroupId& group);
    // Whether changes are on their way to a keeper that is connected.
    [[nodiscard]] bool is_sending() const;
    // Sends what is left without waiting for a backoff, and makes the links end as soon as all is sent.
    void drain();
    void reconsider() { is_dirty_ = true; }
    // Returns the answers for left-over groups that have come since the last call.
    [[nodiscard]] std::vector<GroupReceipt> take_receipts() { return std::exchange(receipts_, {}); }

    [[nodiscard]] bool has_work() const {
        return table_.is_loaded() && (is_dirty_ || seen_version_ != table_.version() || seen_saves_ != table_.saves());
    }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

private:
    struct Question {
        wire::AskGroup frame;
        bool is_sent = false;
    };
    struct Peer {
        HolderInfo info;
        std::map<wire::GroupId, std::uint64_t> confirmed{}, sent{};  // Versions; the latter of the present link.
        std::map<wire::GroupId, Question> questions{};
        std::set<wire::GroupId> declined{};                    // Left-over groups.
        std::map<wire::GroupId, std::uint64_t> generations{};  // As it has sent them. Cleared at twice kGroupsMax.
        std::optional<LinkId> link{};
        bool is_parking = false;
        base::TimePoint due_at{};  // Of the next dial, or of the link's end.
        base::Duration backoff{};
    };
    struct Inflow {  // Of any link.
        base::EndpointId peer;
        bool is_dialled = false;
        base::Bytes update{};
        base::TimePoint close_at{};       // If the peer has dialled it.
        std::set<wire::GroupId> taken{};  // Hand-overs that are answered after `awaited_save`.
        std::uint64_t awaited_save = 0;
    };

    void on_ready(LinkId /*link*/) override { is_dirty_ = true; }
    void on_closed(LinkId link, const LinkEnd& end) override;
    [[nodiscard]] bool may_have(const Peer& peer, const std::string& pattern);
    // Returns false if the link is to be closed.
    [[nodiscard]] bool read(LinkId link, Inflow& inflow);
    [[nodiscard]] bool on_part(Inflow& inflow, const wire::GroupStatePart& part);
    static void note_generation(Peer& peer, const wire::GroupRecord& record);
    void on_receipt(Peer& peer, const wire::GroupUpdate& update);
    void on_question(LinkId link, Inflow& inflow, const wire::AskGroup& asked);
    void answer(LinkId link, const wire::GroupId& id, const StoredGroup* group);
    void tend(Peer& peer);
    void send(LinkId link, const wire::GroupUpdate& update);
    bool has_come(base::TimePoint time);

    Port& port_;
    Links& links_;
    GroupTable& table_;
    Listener& listener_;
    base::EndpointId self_;
    const wire::Patterns& keep_;
    std::map<base::EndpointId, Peer> peers_;  // Bounded by the directory.
    std::map<LinkId, Inflow> inflows_;        // Two for each peer.
    std::vector<GroupReceipt> receipts_;
    std::uint64_t seen_version_ = 0, seen_saves_ = 0;
    std::optional<base::TimePoint> deadline_;
    bool is_dirty_ = false, is_draining_ = false;
};

}  // namespace grapevine::services::topics

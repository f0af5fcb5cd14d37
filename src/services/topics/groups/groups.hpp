#pragma once

// All that one node does for consumer groups: its consumers, the requests of its operator, and, on a keeper, the groups
// themselves. docs/concepts/groups.md says what is promised, and docs/design/0017-groups.md how.

#include <list>
#include <map>

#include "services/topics/groups/consumer.hpp"
#include "services/topics/groups/coordinator.hpp"
#include "services/topics/groups/group_inquiry.hpp"

namespace grapevine::services::topics {

class Groups {
public:
    // See Coordinator. `holders` must outlive this object.
    Groups(const Coordinator::Parts& parts, const Holders& holders, SubmitOp submit,
           std::function<void(Subscription&)> introduce);

    [[nodiscard]] Coordinator& coordinator() { return coordinator_; }
    void join(SubscriptionId id, Membership membership);
    // Returns null unless the subscription is a consumer.
    [[nodiscard]] Consumer* consumer(SubscriptionId id);
    [[nodiscard]] const std::map<SubscriptionId, Consumer>& consumers() const { return consumers_; }
    // Returns false if too many are under way.
    [[nodiscard]] bool inquire(GroupQuery query);
    // The patterns for which keepers are needed.
    [[nodiscard]] wire::Patterns wanted() const;

    void on_holder_changed(const base::EndpointId& id);
    void on_searching_changed();
    void drain();
    // Whether a consumer or this keeper has last words to send.
    [[nodiscard]] bool is_busy() const;

    [[nodiscard]] bool has_work() const;
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    base::EndpointId self_;
    Consumer::Parts parts_;
    Coordinator coordinator_;
    std::map<SubscriptionId, Consumer> consumers_;
    std::list<GroupInquiry> inquiries_;
};

}  // namespace grapevine::services::topics

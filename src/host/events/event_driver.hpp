#pragma once

// Runs one node's event streams on the loop. It submits their disk operations to the DiskWorker, and passes the
// service's reports to the requester: the application, or a client of the control socket. Callbacks run in a turn of
// the host, and may call this object.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>

#include "host/loop_share.hpp"
#include "services/topics/engine.hpp"

namespace grapevine::services {
class Topics;
}

namespace grapevine::host {

class Host;
namespace topics = services::topics;

class EventDriver {
public:
    using Stored = std::function<void(const base::Status&)>;

    // `host` and `share` must outlive this. `root` is the folder of the logs; if it is empty, logs are kept in memory.
    EventDriver(Host& host, LoopShare& share, std::filesystem::path root);
    EventDriver(const EventDriver&) = delete;
    EventDriver& operator=(const EventDriver&) = delete;

    // Runs `op` synchronously. Used at startup, so that the logs are open when the start returns.
    void execute_now(const topics::DiskOp& op);
    // Blocks until the operations under way are done.
    void wait_for_disk();
    void on_report(topics::Report& report);

    // See topics::Engine. If `stored` is set, it is called once, unless the node is destroyed first.
    base::Result<wire::Position> publish(std::string_view topic, const wire::EventHeaders& headers,
                                         base::ByteView payload, std::uint32_t copies, Stored stored,
                                         std::uint64_t client = 0);
    void withdraw(std::uint64_t client);
    // Calls `room` once, when a publish that failed with `busy` can be retried.
    void await_room(std::function<void()> room) { awaiting_room_.push_back(std::move(room)); }
    base::Result<topics::SubscriptionId> subscribe(wire::Cursor cursor, wire::ReaderRole role,
                                                   std::function<void()> readable);
    base::Result<topics::SubscriptionId> join(topics::Membership membership, std::function<void()> readable);
    void settle(topics::SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why);
    void unsubscribe(topics::SubscriptionId id);
    // Calls `readable` of each subscription, so that its owner can look at the state of the node.
    void wake_readers();
    [[nodiscard]] std::optional<topics::Item> next(topics::SubscriptionId id);
    [[nodiscard]] const topics::Engine& engine() const;

private:
    [[nodiscard]] services::Topics& service() const;
    void submit(topics::DiskOp op);

    Host& host_;
    LoopShare& share_;
    std::filesystem::path root_;
    bool has_submitted_ = false;
    std::uint64_t last_token_ = 0;
    std::unordered_map<std::uint64_t, Stored> stored_;  // Bounded by the publisher.
    std::vector<std::function<void()>> awaiting_room_;
    std::map<topics::SubscriptionId, std::function<void()>> readable_;
    // Owned here and, weakly, by operations under way, which may outlive this.
    std::shared_ptr<EventDriver*> self_ = std::make_shared<EventDriver*>(this);
};

}  // namespace grapevine::host

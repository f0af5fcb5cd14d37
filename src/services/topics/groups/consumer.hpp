#pragma once

// One member of a consumer group, on the application's node. It finds the keeper that serves the group, and passes the
// events that it is sent to the application.
//
// Rules
//  1. The keepers of this mesh are asked in the order of their ranks. Those of other meshes are asked only if none of
//     this mesh keeps the pattern, because each mesh has groups of its own.
//  2. A keeper may name another. If that one cannot be reached, the consumer insists, but not within kSilenceMax of
//     its first attempt. A shorter failure, as when a ticket is replaced, must not split the group.
//  3. The application has at most `concurrency` events that it has not settled, and one of each lease.
//  4. After a timeout no slots are offered until the application has asked for an event and got none. Otherwise an
//     application that hangs would make one event after another fail.
//  5. When a lease or the link ends, the events that were not taken are dropped. No slots are offered until those that
//     were taken are settled, because the keeper would send them again.
//  6. The start counts only until the consumer has first joined. If a keeper does not know the group after that, it has
//     lost or missed it, and must begin at the oldest event.
//  7. A lease whose next event has waited kSlotWaitMax behind other jobs is returned. Otherwise the wait would use up
//     that event's ack_wait, while other consumers may be idle.
//  8. Events are not verified here, so the keeper must be allowed to keep the whole pattern. If it is of a peered mesh,
//     that mesh must be allowed to publish all of it here. Both can change, so they are checked for each event.
//  9. A member that has had no keeper for kCopyPatience raises a health issue. No keeper can, since it does not know
//     whether another has accepted the member.

#include <deque>
#include <map>
#include <optional>
#include <set>

#include "services/topics/groups/group_types.hpp"
#include "services/topics/inbox.hpp"

namespace grapevine::services::topics {

class Consumer final : private LinkOwner {
public:
    struct Parts {  // All of these must outlive the consumer.
        Port& port;
        Links& links;
        Counters& counters;
        const base::EndpointId& self;
        const StateFile& state;
        const Holders& holders;
        const std::optional<base::TimePoint>& searching_since;
    };
    Consumer(const Parts& parts, SubscriptionId id, Membership membership);
    Consumer(const Consumer&) = delete;
    Consumer& operator=(const Consumer&) = delete;

    // As Inbox::next(). An event's views are valid until the next call.
    [[nodiscard]] std::optional<Item> next();
    // Does nothing unless `receipt` is that of an event which is not settled.
    void settle(std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why);
    // Fails the events that are not settled, and tells the keeper.
    void leave();
    // As leave(), but the application makes no further call. The consumer may be destroyed once has_left().
    void abandon() { leave(), is_abandoned_ = is_dirty_ = true; }
    [[nodiscard]] bool has_left() const { return leave_by_ && !link_; }
    [[nodiscard]] bool is_abandoned() const { return is_abandoned_; }
    [[nodiscard]] const Membership& membership() const { return membership_; }
    [[nodiscard]] std::vector<Awaited> awaited() const;

    // Call when a holder has come, changed or gone, or the search for them has ended.
    void on_holder_changed(const base::EndpointId& id);
    void reconsider() { is_dirty_ = true; }
    [[nodiscard]] bool has_work() const { return is_dirty_; }
    void run();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct Link {
        LinkId id;
        base::EndpointId keeper;
        base::TimePoint answer_by;
        bool is_joined = false;
        bool was_named = false;  // By another keeper.
    };
    struct Lease {
        std::deque<wire::GroupEvent> events{};
        bool is_taken = false;
        bool has_ended = false;  // Its events are dropped until it is revoked.
    };
    struct Takeable {
        std::uint64_t lease = 0;  // It may have been revoked since.
        base::TimePoint since;
    };
    struct Rejection {
        std::string why;
        base::TimePoint until;
        bool is_unfit = false;  // It may not serve the group, so it is not waited for. Its grants can change unseen.
    };

    void on_ready(LinkId /*link*/) override { is_dirty_ = has_heard_ = true; }
    void on_closed(LinkId link, const LinkEnd& end) override;
    void choose_keeper();
    // Tells the application why no keeper serves it. Ends a new member if none is to be expected.
    void explain_wait(bool is_awaiting, bool has_unfit);
    void report_wait();
    void dial(const base::EndpointId& keeper);
    // Returns false if a keeper may not send this frame.
    [[nodiscard]] bool on_frame(wire::LogFrame& frame);
    // Ends the link if not.
    [[nodiscard]] bool may_believe_keeper();
    void warn(const std::string& text);
    void note_creation(std::uint64_t created_ms);
    [[nodiscard]] bool was_member() const { return first_created_ms_.has_value(); }
    void on_answer(const wire::GroupAnswer& answer);
    void unlink();
    void give_up_on_keeper(const std::string& why);
    void pass_over_keeper(const std::string& why);
    void end(base::ErrorCode code, const base::EndpointId& keeper, const std::string& text);
    void acknowledge(std::uint64_t number, wire::GroupOutcome outcome, std::string_view why);
    [[nodiscard]] std::optional<base::TimePoint> return_at() const;
    void offer_slots();
    void tell(Item item);
    void wake_application();

    Parts parts_;
    SubscriptionId id_;
    Membership membership_;
    base::TimePoint began_;
    std::optional<Link> link_;
    std::map<base::EndpointId, Rejection> rejections_;
    std::optional<base::TimePoint> look_at_, leave_by_;
    std::optional<base::TimePoint> seeking_since_;  // The first dial since it last joined.
    std::optional<base::TimePoint> waiting_since_;
    std::string wait_reason_, trouble_;
    base::Duration backoff_ = kRetryMin;
    std::map<std::uint64_t, Lease> leases_;
    std::deque<Takeable> takeable_;
    std::size_t events_ = 0;                                       // In `leases_`.
    std::map<std::uint64_t, std::optional<std::uint64_t>> taken_;  // By receipt: its lease, unless that has ended.
    std::deque<Item> notices_;
    wire::GroupEvent current_;
    base::Bytes current_headers_;
    std::uint64_t last_receipt_ = 0, offered_ = 0;
    base::TimePoint sent_at_{};
    // GroupRecord::created_ms, when this member first joined and when it last did.
    std::optional<std::uint64_t> first_created_ms_, last_created_ms_;
    bool is_dirty_ = true, has_heard_ = false, insists_ = false, is_over_ = false;
    bool is_attentive_ = true, owes_readable_ = true, has_told_of_wait_ = false, is_abandoned_ = false;
};

}  // namespace grapevine::services::topics

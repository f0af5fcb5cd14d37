#pragma once

// Manages the *sources* of one subscription: the publishers and keepers that hold logs that it reads. It opens and
// closes the links to them, and remembers which logs each has listed. A link is *parked* when it is closed on purpose,
// to be opened again later.
//
// Rules
//  1. At most kLinksMax links are open at a time. Keepers are dialled first, and get at most half of them. If other
//     sources are waiting, a link is parked after kTurn, or earlier if it is idle and its source can wake this node.
//  2. An idle link is parked after kParkAfter, if its source can wake this node when it has news (sleepers.hpp).
//     Reopening a link lists all its logs again, so the delay grows by kParkAfter for every kLogsPerParkAfter logs.
//  3. A subscriber reads from a keeper instead of the publishers that the keeper copies. To detect a keeper that
//     withholds events, it *audits* those publishers by asking for their listings. It audits kAuditBurst of them at
//     once, then one every kAuditEvery, and skips those whose logs have not changed.
//  4. After kAnswerPatience without an answer, the subscription stops waiting for a source, and redials it with
//     backoff. This time keeps running when the source restarts, so a keeper in a crash loop cannot block a survey.
//  5. The listing of a lost source is kept for kReturnPatience, so that its restart is not reported as a gap.
//  6. A keeper's links to its own leaves do not count for rule 1 and are never parked, because they need no connection.
//  7. A holder that the directory lacks is a source for as long as some source refers to it (holder.hpp).
//
// A *survey* asks sources to update their listings. Surveys are numbered, and the answer to one also answers all
// earlier ones.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/topics/links.hpp"
#include "services/topics/sleepers.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kSourcesMax = 32768;  // A full directory, and all leaves.
inline constexpr std::size_t kLinksMax = 96;       // Links per subscription. A node dials at most 256 peers.
inline constexpr int kAuditBurst = 8;
inline constexpr base::Duration kAuditEvery = std::chrono::seconds(60);
inline constexpr base::Duration kParkAfter = std::chrono::seconds(30);
inline constexpr std::size_t kLogsPerParkAfter = 32;  // Listing this many costs about as much as a handshake.
inline constexpr base::Duration kTurn = std::chrono::seconds(5);
// Longest head start of keepers over publishers.
inline constexpr base::Duration kKeepersFirst = std::chrono::seconds(2);
inline constexpr base::Duration kAnswerPatience = std::chrono::seconds(10);  // As long as a handshake may take.
inline constexpr base::Duration kReturnPatience = std::chrono::minutes(5);   // Enough for a reboot.
inline constexpr base::Duration kShunFor = std::chrono::seconds(30);
inline constexpr base::Duration kShunMax = std::chrono::minutes(10);

// One log, as one source has listed it.
struct Holding {
    std::vector<wire::Span> spans{}, lost{};
    wire::Position end{}, branch_end{};
    wire::CopyState state = wire::CopyState::idle;
    bool is_partial = false;
    std::uint64_t revision = 0;
    wire::RunSet lacks{};             // Events the source proved unable to serve, even if it lists them.
    base::TimePoint avoided_until{};  // Set when the source fails to send events that others have.
    wire::Position sent{};            // The end of the last batch that came from it.
    wire::Position confirmed{};       // What this keeper has confirmed to the publisher.
    std::uint64_t link = 0;           // The link on which the log was last listed.
    wire::Retained retained{};
    std::uint64_t filter = 0;
    std::uint64_t retained_taken = 0;  // The sum of those batches when this keeper last fetched them.

    [[nodiscard]] wire::Position end_with_gaps() const;
    void lack(const wire::Span& span);
    // Records a batch from this source. It may be newer than the source's listing.
    void note_sent(const wire::Run& batch);
};

struct Source {
    enum class State : std::uint8_t { closed, listing, open, parking };

    HolderInfo info;
    State state = State::closed;
    LinkId link{};
    bool is_listed = false;  // The listing is complete, and the source will report changes.
    bool is_gone = false;    // No longer in the directory.
    bool keeps_all = false;
    bool has_partial = false;       // It has listed a partial log at some point.
    bool was_told_partial = false;  // The reader knows that its last events cover only some topics.
    std::map<wire::LogId, Holding> logs{};
    std::vector<base::EndpointId> away{};           // Keepers that the source reports as absent.
    std::map<base::EndpointId, LinkId> referred{};  // The holders that it refers to, and the link on which it did.
    std::size_t referrers = 0;                      // The sources that refer to it.
    bool is_only_referred = false;
    std::set<std::uint64_t> reads{};  // The reads open on its link.
    std::string error{};              // Why the source has no listing.

    bool is_due = false;     // Its link should be opened.
    bool is_needed = false;  // Dial it even if it would otherwise only be audited.
    bool is_audit = false;
    bool is_given_up = false;
    bool is_irrelevant = false;  // As in LinkEnd. It counts as listed, and will not wake this node.
    std::uint64_t asked = 0, sent = 0, answered = 0;  // The last survey that was wanted, sent and answered.
    std::uint64_t excused = 0;                        // The last survey before the source timed out.
    std::optional<base::TimePoint> answer_by{}, forget_at{};
    base::TimePoint due_since{}, retry_at{}, audit_at{}, opened_at{}, heard_at{};
    base::Duration backoff = kRetryMin, shunned_for{};
    base::Duration round_trip{};  // Duration of the last listing.

    [[nodiscard]] bool keeps() const { return !info.holdings.keeps.empty(); }
    [[nodiscard]] bool owes_answer() const { return asked > answered; }
    [[nodiscard]] bool has_answered(std::uint64_t survey) const { return answered >= survey || is_given_up || is_gone; }
};

class Sources {
public:
    class Listener {
    public:
        // The source's link was closed, which ended its reads.
        virtual void on_unlinked(Source& source) = 0;
        // Something has changed that bears on the choice of a source.
        virtual void on_changed(const Source& source) = 0;
        [[nodiscard]] virtual bool has_read_from(const base::EndpointId& publisher) const = 0;

    protected:
        ~Listener() = default;
    };

    // Arguments passed by reference must outlive this object. `owner` receives the links' events and passes them on.
    Sources(Port& port, Links& links, LinkOwner& owner, Listener& listener, const base::EndpointId& self,
            wire::OpenLogs open);
    Sources(const Sources&) = delete;
    Sources& operator=(const Sources&) = delete;

    // Must be the last call, unless the links are destroyed too.
    void close_all();
    // Call before the first set().
    void ignore_other_meshes() { ignores_other_meshes_ = true; }
    void set(const HolderInfo& holder);
    void remove(const base::EndpointId& id);
    void on_wake(const base::EndpointId& id);
    // Ends the backoff of all sources, and tries those again that were irrelevant with this node's earlier rights.
    void retry_all();

    [[nodiscard]] Source* find(const base::EndpointId& id);
    [[nodiscard]] Source* find(LinkId link);
    [[nodiscard]] const std::map<base::EndpointId, Source>& all() const { return sources_; }
    // Returns the possible sources of this publisher's logs: the publisher, if it is a source, and the keepers.
    [[nodiscard]] std::vector<Source*> of(const base::EndpointId& publisher);
    // Whether the subscription is still waiting for the source's first listing.
    [[nodiscard]] bool is_awaited(const Source& source) const;
    [[nodiscard]] bool is_absent(const base::EndpointId& id) const {
        const auto source = sources_.find(id);
        return source == sources_.end() || source->second.is_gone;
    }

    [[nodiscard]] std::uint64_t begin_survey() { return ++survey_; }
    // A thorough survey also retries the sources that have timed out.
    enum class Thorough : std::uint8_t { no, yes };
    void ask(Source& source, std::uint64_t survey, Thorough thorough);
    // Asks the parked sources of these patterns that have been silent for kParkAfter, since a wake-up can fail.
    void ask_parked(const wire::Patterns& patterns);
    // Whether a source that has a listing still has to bring it up to date.
    [[nodiscard]] bool is_asking() const;
    void need(Source& source);
    // Call when reads end, or when keepers change which publishers they follow.
    void reconsider() { is_dirty_ = true; }

    void on_heard(Source& source);
    void on_list_end(Source& source, const wire::ListEnd& end);
    void on_referred(Source& source, const wire::HolderListed& listed);
    void on_parked(Source& source, const wire::Parked& parked);
    // Closes the source's link. The source is dialled again after `wait`, or with backoff.
    void fail(Source& source, const std::string& why, std::optional<base::Duration> wait = {});
    void on_closed(Source& source, const LinkEnd& end);

    // While the subscriber is not consuming, responses queue behind unread events, so no source counts as late.
    void excuse_all();
    [[nodiscard]] bool has_work() const { return is_dirty_; }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

private:
    [[nodiscard]] wire::Patterns patterns_for(const HolderInfo& holder) const;
    // Returns null if the holder is of no use to this subscription.
    Source* put(const HolderInfo& holder);
    void drop(Source& source);
    void end_referral(Source& referrer, const base::EndpointId& holder);
    [[nodiscard]] bool is_own_leaf(const Source& source) const {
        return source.info.is_attached && open_.role == wire::ReaderRole::keeper;
    }
    // Whether run() has nothing to do for the source until something else changes it.
    [[nodiscard]] bool may_rest(const Source& source) const;
    void stir(Source& source);
    void unlink(Source& source);
    void make_due(Source& source);
    void lose(Source& source);
    void expect_answer(Source& source);
    // Returns false if the source is to be forgotten.
    bool check_timers(Source& source);
    [[nodiscard]] bool is_vouched(const Source& publisher) const;
    [[nodiscard]] bool may_dial(Source& source, bool are_keepers_awaited);
    void dial(Source& source);
    void tend(Source& source, std::size_t& waiting);
    // Returns true if `time` has been reached. Otherwise schedules run() for that time.
    bool has_come(base::TimePoint time);

    Port& port_;
    Links& links_;
    LinkOwner& owner_;
    Listener& listener_;
    base::EndpointId self_;
    wire::OpenLogs open_;
    std::map<base::EndpointId, Source> sources_;
    std::map<base::EndpointId, Source*> stirred_;  // Those that run() looks at. The others are links of rule 6.
    std::set<base::EndpointId> keepers_;
    std::map<LinkId, base::EndpointId> by_link_;
    std::uint64_t survey_ = 1;
    base::TimePoint began_;
    base::TimePoint audits_at_;  // When the audit rate limit regains its full burst.
    bool is_dirty_ = false, ignores_other_meshes_ = false;
    std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::services::topics

#pragma once

// Reads all logs that match some patterns, and passes their batches to a Sink, once and in order. Events that no source
// has are reported as a gap. Subscribers and keepers both use it. subscription.cpp handles listings,
// subscription_batches.cpp the batches, and subscription_choice.cpp chooses the source of each log (sources.hpp).
//
// Rules
//  1. A source may serve its own log if it may publish those topics, and other logs if it may keep them. The
//     signature and ticket of a batch are verified, unless a subscriber gets the batch from its publisher.
//     A source that breaks a rule is *shunned*, which means not used, for kShunFor. One that sends a forged batch is
//     shunned for kShunMax, because each forgery also discards the rest of what it has sent.
//     If a publisher loses its grant, a log that was partly read is still requested, so that the denial is reported.
//  2. A log is read from a source that has the next unread event, or will get it. A subscriber prefers a keeper, so
//     that the publisher sends each event only once. A keeper prefers the publisher. A keeper of only some topics is
//     the last choice, and is read only up to the first batch that it has incompletely.
//  3. If a source sends nothing for kStall while another lists more events, it is shunned for kShunFor. The timeout
//     doubles each time, until an event arrives.
//  4. A gap is reported only after a survey has shown that no source has any of the missing events. Before moving on
//     to a log's next epoch, the keepers are surveyed, because they may have events that the publisher has lost.
//  5. Events that are found after their gap was reported are delivered out of order. A cursor merges old epochs into
//     *coarse runs*. If a publisher is restored to a position inside such a run, before its
//     last epoch, the cursor cannot tell which earlier events it has read, so they are all read again.
//  6. The subscription has *caught up* when it has read everything that its sources have listed. This is reported
//     once, and again after a new source has listed more. A known keeper that is offline is reported as unreachable.
//  7. A cursor remembers about kDormantLogsMax logs that no source lists any more, the most recently listed ones. If a
//     forgotten log appears again, it is read from its oldest event.
//  8. The last events of a log come from the current copy that reaches furthest back. If another source has older
//     events, or retains some, it is read first, up to where that copy begins (subscription_last.cpp). Their holes are
//     reported as gaps. A keeper fetches the retained batches of every source.
//  9. The last events before the part of a log that these sources know stay *owed*, until the subscription has caught
//     up with all holders. They come late from a keeper that returns, once it has had all events that were delivered,
//     so that none follows a newer event of its topic. If it cannot get those, the owed events are a gap.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/named_enum.hpp"
#include "base/rng.hpp"
#include "services/topics/sources.hpp"
#include "services/topics/state_file.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::services::topics {

inline constexpr base::Duration kStall = std::chrono::seconds(3);
inline constexpr std::size_t kDormantLogsMax = 1024;

GRAPEVINE_NAMED_ENUM(GapReason,
                     expired,  // It is older than what any holder has.
                     missing,  // It was damaged, deleted or never copied, or is withheld.
                     denied);  // No known authority had granted the topic to the publisher.

// Events that cannot be delivered. The span may include events of topics that the reader does not want.
struct Gap {
    wire::LogId log;
    wire::Span span;
    GapReason reason = GapReason::expired;
};
struct CaughtUp {
    std::size_t unreachable = 0;  // Holders that may have more.
};
// A holder has refused this reader, or has broken a rule.
struct Complaint {
    base::EndpointId holder;
    std::string text;
    std::optional<base::ErrorCode> fatal{};  // Set if a consumer is no member of its group, and will not become one.
};
struct Description {
    base::EndpointId holder;
    wire::LogListed listed;
    wire::LogDescribed described;
};

// The holder that a subscription is waiting for. If absent, the node is still looking for its mesh or remote holders.
struct Awaited {
    std::optional<base::EndpointId> holder;
    std::string why;
};

class Sink {
public:
    // While this is true nothing is read. Subscription::on_room() resumes reading.
    [[nodiscard]] virtual bool is_full() const = 0;
    // True for a consumer group. The holes of its cursor are unfinished events, which must come before later ones.
    [[nodiscard]] virtual bool fills_holes_first() const { return false; }
    // Tells a keeper whether its copy of a log is catching up with the publisher. Returns whether to read the log now.
    // A keeper that returns false must call Subscription::on_room() when it is ready.
    [[nodiscard]] virtual bool follow(const wire::LogId& /*log*/, wire::CopyState /*state*/) { return true; }
    // `batch` was parsed from `bytes`, and `ticket` authorizes it. `before` is the log's cursor before this batch.
    // Returns false if the events are malformed.
    [[nodiscard]] virtual bool take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView ticket,
                                    const wire::LogCursor& before) = 0;
    virtual void take(const Gap& gap, const wire::LogCursor& before) = 0;
    virtual void take(const Complaint& complaint) = 0;
    virtual void take(const CaughtUp& /*caught_up*/) {}
    virtual void take(Description&& /*description*/) {}
    // A new subscription that begins at the oldest event has found that earlier ones have expired. That is no gap.
    virtual void on_expired_before_start() {}
    // Called when a restore marker forces a coarse run to be read again. Returns what remains of `done`.
    [[nodiscard]] virtual wire::RunSet reopen(const wire::LogId& log, wire::Position end, const wire::RunSet& done);
    // Keepers only. Returns the span from the first unexpired event to the position up to which all accepted events are
    // on disk, or nullopt if that is currently unknown.
    [[nodiscard]] virtual std::optional<wire::LogKept> synced(const wire::LogId& /*log*/) { return std::nullopt; }
    // Keepers only. The batch will be delivered without this topic.
    virtual void on_denied(const wire::Batch& /*batch*/, std::string_view /*topic*/) {}
    // Keepers only. If this returns false, the batch is skipped as if its source lacked it.
    [[nodiscard]] virtual bool can_retain(const wire::Batch& /*batch*/, base::ByteView /*ticket*/) { return true; }
    // Keepers only, for this node's own logs: what need not be fetched, and whether a lost batch can be taken back.
    [[nodiscard]] virtual wire::RunSet stored(const wire::LogId& /*own*/) { return {}; }
    [[nodiscard]] virtual bool prepare_restore(const wire::Batch& /*batch*/, wire::Position /*listed_end*/) {
        return false;
    }
    // Keepers only. The gaps listed by another keeper of this mesh may have changed.
    virtual void on_listing(const Source& /*keeper*/) {}
    // For a keeper: the publisher lists these events as lost, and no holder has them.
    virtual void on_lost_by_publisher(const wire::LogId& /*log*/, const wire::Span& /*span*/) {}
    // For a keeper: some holder's log ends with these events, and no source has them. This is repeated.
    virtual void on_end_missed(const wire::LogId& /*log*/, const wire::Span& /*span*/) {}
    // Keepers only: what this node retains of the log, and a batch that another holder retains, with its listing.
    [[nodiscard]] virtual wire::Retained retained(const wire::LogId& /*log*/) { return {}; }
    virtual void retain(const wire::Batch& /*batch*/, base::ByteView /*ticket*/, const wire::Retained& /*other*/) {}
    // Keepers only. A holder of all the topics has no batch that this node lacks.
    virtual void on_all_retained(const wire::LogId& /*log*/, const wire::Retained& /*other*/) {}
    // Keepers only. Returns whether these events, and the batches passed to retain(), are on disk.
    [[nodiscard]] virtual bool has_stored(const wire::LogId& /*log*/, std::span<const wire::Span> /*spans*/) {
        return true;
    }

protected:
    ~Sink() = default;
};

class Subscription final : private LinkOwner, private Sources::Listener {
public:
    struct Parts {  // All of these must outlive the subscription.
        Port& port;
        Links& links;
        base::Rng& rng;
        Counters& counters;
        const base::EndpointId& self;
        const StateFile& state;
    };
    Subscription(const Parts& parts, Sink& sink, wire::ReaderRole role, wire::Patterns patterns, wire::Cursor cursor);

    [[nodiscard]] Sources& sources() { return sources_; }
    [[nodiscard]] const wire::Patterns& patterns() const { return patterns_; }
    // Sets when the search for more sources began, or nullopt if there is none. The wait is at most kAnswerPatience.
    void set_searching(std::optional<base::TimePoint> since);
    void on_room();
    // Keepers only. tell_kept() confirms stored events to the publisher. set_done() corrects the cursor when the store
    // has fewer or more events than it was given, and on_copy_revised() has the sources asked again.
    void tell_kept(const wire::LogId& log);
    void set_done(const wire::LogId& log, wire::RunSet done);
    void on_copy_revised(const wire::LogId& log);
    void on_compacted(const wire::LogId& log);
    // Makes a keeper check again whether it has all events of the former keepers.
    void review_hand_overs();
    void on_awaited_changed() { may_have_caught_up_ = true; }
    // is_settled(): all present sources have answered. is_offered(): some source lists events of this log.
    [[nodiscard]] bool is_settled() const;
    [[nodiscard]] bool is_offered(const wire::LogId& log);

    // The cursor covering everything delivered to the sink.
    [[nodiscard]] wire::Cursor cursor() const;
    [[nodiscard]] std::vector<Awaited> awaited() const;
    // Whether it has read all that the holders in reach have.
    [[nodiscard]] bool is_caught_up() const { return behind_.empty() && dirty_.empty() && is_settled(); }
    // The number of events listed by sources but not yet delivered to the sink, counting all topics of their logs.
    [[nodiscard]] std::uint64_t lag() const;
    // The number of meshes and present sources that may have events of the pattern, and owe their listing. A
    // source in another mesh does not count if it has given that to `reader`, which may be null.
    [[nodiscard]] std::size_t unlisted(const std::string& pattern, const Subscription* reader) const;

    [[nodiscard]] bool has_work() const;
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const {
        return base::earliest(base::earliest(stall_at_, search_until_), sources_.next_deadline());
    }

private:
    struct Reading {
        base::EndpointId source{};
        std::uint64_t number = 0;
        wire::Span span{};  // Left to read. While seeking, `from` is the proven position.
        bool is_seeking = false;
        bool is_for_last = false;        // Batches come while it seeks. It takes those up to `span.to`.
        std::uint64_t retained_sum = 0;  // Keepers only: of the retained batches that were asked for.
    };
    struct Track {  // Of one log.
        std::optional<Reading> reading{};
        wire::Position target{};             // The furthest end that a reachable source has listed.
        wire::Position needed{};             // The end of the last unread events that a batch has referred to.
        wire::Position holes_passed{};       // For a group: no source could fill the holes up to here.
        std::vector<base::Bytes> tickets{};  // From keepers; the newest first.
        wire::CopyState copy = wire::CopyState::idle;
        bool is_behind = true;
        bool has_older_last = false;  // The first of the two sources of last events has been read.
        std::uint64_t survey = 0;
        Sources::Thorough thorough = Sources::Thorough::no;
        base::TimePoint survey_ends{};                    // Deadline of a survey that is not thorough.
        wire::Position surveyed{};                        // The log's known end when the survey began.
        std::optional<wire::Position> blocked_at{};       // Beyond a hole or an epoch's end that may not be passed yet.
        Sources::Thorough block = Sources::Thorough::no;  // The kind of survey needed to unblock.
        std::optional<base::TimePoint> stall_at{};
        base::Duration patience = kStall;
    };
    struct Offer {  // What one source can do for a log.
        Source* source = nullptr;
        Holding* holding = nullptr;  // Null for a keeper that does not have the log yet.
        std::optional<wire::Span> next{};
        int rank = 0;  // Lower is better.
    };

    void on_ready(LinkId link) override { ready_.insert(link); }
    void on_closed(LinkId link, const LinkEnd& end) override;
    void on_unlinked(Source& source) override;
    void on_changed(const Source& source) override;
    [[nodiscard]] bool has_read_from(const base::EndpointId& publisher) const override;

    // Whether this is a keeper reading its own log. It does that only to restore lost events.
    [[nodiscard]] bool is_restoring(const wire::LogId& log) const {
        return role_ == wire::ReaderRole::keeper && log.publisher == self_;
    }
    void read_link(LinkId link);
    void answer_leaving();
    [[nodiscard]] bool has_all_of(const Source& source);
    void note_listing(const Source& source);
    void on_frame(Source& source, wire::LogFrame& frame);
    void on_listed(Source& source, wire::LogListed& listed);
    void on_list_end(Source& source, const wire::ListEnd& end);
    [[nodiscard]] Cover cover_of(const Source& source, const wire::LogId& log);
    [[nodiscard]] bool make_track_room(const Source& source, const wire::LogId& log);
    [[nodiscard]] wire::Position whole_until(const wire::LogId& log, const Holding& publisher) const;
    void complain(Source& source, const std::string& text, base::Duration shun = kShunFor);
    [[nodiscard]] bool make_cursor_room();
    void forget_dormant(std::size_t keep);

    // subscription_batches.cpp
    void on_ticket(const wire::LogId& log, base::Bytes& ticket);
    // Returns the ticket that grants all topics of the batch, or nullopt if there is none.
    [[nodiscard]] std::optional<base::ByteView> ticket_for(const Source& source, const wire::Batch& batch);
    // For a source that keeps only some topics: whether this is the next batch, and has all the topics that we want.
    [[nodiscard]] bool is_whole_and_next(const Source& source, const wire::Batch& batch);
    void on_batch(Source& source, const wire::LogId& log, base::Bytes& bytes);
    void take_batch(Source& source, const wire::Batch& batch, base::Bytes& bytes);
    [[nodiscard]] bool is_offered_by_keeper(const wire::Batch& batch);
    void take_without_denied(Source& source, const wire::Batch& batch);
    void add_done(wire::LogCursor& cursor, const wire::Run& run) const;
    // Returns false if the batch must wait for a survey or for earlier events.
    [[nodiscard]] bool pass_to(const wire::Batch& batch, std::optional<GapReason> unusable);
    [[nodiscard]] bool pass_holes_before(const wire::LogId& log, wire::Position next);
    // Returns a source that could not be read because it has only some topics of these events, or null.
    [[nodiscard]] const Source* partial_holder_of(const wire::LogId& log, const wire::Span& span);
    void report_lost(const wire::LogId& log, const wire::Span& span);
    void report_gap(const wire::LogId& log, wire::Span span, GapReason reason);
    void on_begin(Source& source, const wire::LogId& log, wire::Position position);
    void on_skip(Source& source, const wire::LogId& log, const wire::Span& span);
    void on_end(Source& source, const wire::LogId& log, wire::Position end);
    void on_progress(const wire::LogId& log, Track& track);

    // subscription_last.cpp
    [[nodiscard]] bool is_starting(const wire::LogId& log) const;
    void choose_last(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    void warn_if_narrow(const wire::LogId& log, const std::vector<Source*>& sources);
    void read_last(const wire::LogId& log, Track& track, Source& source, wire::Position until);
    void note_owed_last(const wire::LogId& log, const Holding& oldest);
    void report_owed_last(const wire::LogId& log);
    [[nodiscard]] bool may_have_owed_last(const Source& source, const wire::LogId& log) const;
    // Returns true while the track is busy with that.
    [[nodiscard]] bool fetch_owed_last(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    void take_last(Source& source, const wire::Batch& batch, base::Bytes& bytes);
    void end_last(Source& source, const wire::LogId& log, wire::Position proven, wire::Position start);
    void report_holes(const wire::LogId& log, const Holding& holding, wire::Position until);
    [[nodiscard]] bool lacks_retained(const wire::LogId& log, const Holding& holding);
    // Returns true while the track is busy with that.
    [[nodiscard]] bool fetch_retained(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);

    // subscription_choice.cpp
    // Returns the first span of unread events that this holding may contain.
    [[nodiscard]] std::optional<wire::Span> next_of(const wire::LogId& log, const Holding& holding) const;
    void choose(const wire::LogId& log, Track& track);
    void choose_source(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    void end_track(const wire::LogId& log, Track& track);
    void choose_start(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    [[nodiscard]] bool follow(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    [[nodiscard]] std::vector<Offer> offers(const wire::LogId& log, const Track& track,
                                            const std::vector<Source*>& sources);
    [[nodiscard]] int rank(const wire::LogId& log, const Track& track, const Offer& offer, bool has_rival) const;
    void check_stall(Track& track, const std::vector<Offer>& offers);
    void report_lost_end(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    void report_lost_branches(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    void report_lost_branch(const Gap& gap, Track& track);
    // Whether a hole or an epoch's end before `target` may be passed. Starts a survey of the sources if needed.
    [[nodiscard]] bool may_pass(const wire::LogId& log, Track& track, wire::Position target,
                                Sources::Thorough thorough);
    [[nodiscard]] bool is_surveyed(const wire::LogId& log, const Track& track);
    [[nodiscard]] GapReason reason_of(const wire::LogId& log, const wire::Span& span);
    void read(const wire::LogId& log, Track& track, Source& source, const wire::Span& span);
    // Returns the number of a new read, which the caller must request. The source's link must be open.
    [[nodiscard]] std::uint64_t begin_read(const wire::LogId& log, Track& track, Source& source, Reading reading);
    // The age that the subscription's beginning has for this source.
    [[nodiscard]] std::uint64_t age_for(const Source& source) const;
    void end_read(Track& track);
    // Ends the read and chooses a source again.
    void stop(Track& track);
    void check_caught_up();
    [[nodiscard]] bool has_unread(const Source& source) const;
    void add_away_keepers(std::vector<Awaited>& all) const;

    Port& port_;
    Links& links_;
    Counters& counters_;
    base::EndpointId self_;
    const StateFile& state_;
    Sink& sink_;
    wire::ReaderRole role_;
    wire::Patterns patterns_;
    wire::Cursor cursor_;
    std::uint64_t salt_;  // Spreads subscribers over keepers.
    base::TimePoint began_;
    std::uint64_t began_unix_ms_;
    std::uint32_t listings_ = 0;  // For wire::LogCursor::listed.
    Sources sources_;
    std::map<wire::LogId, Track> tracks_;
    std::map<std::uint64_t, wire::LogId> reads_;
    std::uint64_t last_read_ = 0;
    std::set<LinkId> ready_;
    std::map<base::EndpointId, LinkId> leaving_;  // Leaving sources that await our HandedOver.
    std::set<base::EndpointId> relisted_;         // For Sink::on_listing().
    std::set<base::EndpointId> answered_;         // Former keepers whose last answer from this keeper still holds.
    std::set<wire::LogId> dirty_;
    std::set<wire::LogId> behind_;  // Tracks that are neither dirty nor caught up.
    bool was_full_ = false;
    bool owes_caught_up_ = true;
    bool may_have_caught_up_ = true;
    std::size_t unreachable_ = 0;  // As last reported.
    std::optional<base::TimePoint> stall_at_, searching_since_, search_until_;
};

}  // namespace grapevine::services::topics

#pragma once

// Reads all logs that match some patterns, each from the best of its holders, and passes their batches to a Sink: once,
// in order, and with a gap in place of what nobody has. Subscribers and keepers both read like this. subscription.cpp
// handles what arrives, and subscription_choice.cpp chooses the holders.
//
// Rules
//  1. A batch from anybody but its publisher is verified, and so is each that a keeper stores. A source that sends a
//     false one is shunned for kShunFor.
//  2. A log is read from a source that has its next event, or will get it. A subscriber prefers a keeper, so that a
//     publisher sends each event once. A keeper prefers the publisher.
//  3. If nothing comes for kStall although another source lists more, the source is avoided for kShunFor. The wait
//     doubles until something comes.
//  4. Before a hole is passed, all sources of the log are surveyed, and none of them may have any of it. Before an
//     epoch is left, the keepers are: they may have a tail that the publisher has lost.
//  5. Such a tail that turns up later is reported as a gap, because it would be out of order.
//  6. The subscription has caught up when it has read all that its sources listed. That is reported once, and again
//     after a source has appeared with more.
//  7. A log of the cursor that no source lists is missed, and its publisher counts as unreachable. After kForgetAfter
//     it is removed from the cursor.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/rng.hpp"
#include "services/topics/sources.hpp"
#include "wire/event_cursor.hpp"

namespace grapevine::services::topics {

inline constexpr base::Duration kStall = std::chrono::seconds(3);
inline constexpr base::Duration kShunFor = std::chrono::seconds(30);

enum class GapReason : std::uint8_t {
    expired,     // It is older than what any holder has.
    missing,     // A holder has events before it, but it is damaged, was never copied, or is withheld.
    superseded,  // The publisher had lost it, and later events were delivered before a keeper's copy turned up.
    denied,      // No known authority had granted the topic to the publisher.
};
std::string_view name(GapReason reason);

// The span may also have had events of topics that the reader does not want.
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
};
struct Description {
    base::EndpointId holder;
    wire::LogListed listed;
    wire::LogDescribed described;
};

// What a subscription is waiting for. Without a holder: the node looks for its mesh, or for holders in others.
struct Awaited {
    std::optional<base::EndpointId> holder;
    std::string why;
};

class Sink {
public:
    // Nothing is read meanwhile. Subscription::on_room() follows.
    [[nodiscard]] virtual bool is_full() const = 0;
    // Says how this node follows the log, and asks whether to read it. After false, Subscription::on_room() follows.
    [[nodiscard]] virtual bool follow(const wire::LogId& /*log*/, wire::CopyState /*state*/) { return true; }
    // `batch` was read from `bytes`. `before` is the log's cursor without it. False: its events are malformed.
    [[nodiscard]] virtual bool take(const wire::Batch& batch, base::Bytes&& bytes, const wire::LogCursor& before) = 0;
    virtual void take(const Gap& gap, const wire::LogCursor& before) = 0;
    virtual void take(const Complaint& complaint) = 0;
    virtual void take(const CaughtUp& /*caught_up*/) {}
    virtual void take(Description&& /*description*/) {}
    // Of a keeper: the last part of the log that is whole on its disk.
    [[nodiscard]] virtual std::optional<wire::Span> kept(const wire::LogId& /*log*/) { return std::nullopt; }

protected:
    ~Sink() = default;
};

class Subscription final : private LinkOwner, private Sources::Listener {
public:
    struct Parts {  // All outlive the subscription.
        Port& port;
        Links& links;
        base::Rng& rng;
        Counters& counters;
        const base::EndpointId& self;
    };
    Subscription(const Parts& parts, Sink& sink, wire::ReaderRole role, wire::Patterns patterns, wire::Cursor cursor);

    [[nodiscard]] Sources& sources() { return sources_; }
    [[nodiscard]] const wire::Patterns& patterns() const { return patterns_; }
    // Since when more sources are expected, if they are. They are waited for up to kAnswerPatience.
    void set_searching(std::optional<base::TimePoint> since);
    void on_room();
    // Tells the publisher what Sink::kept() says.
    void tell_kept(const wire::LogId& log);

    // With all that the sink was given.
    [[nodiscard]] wire::Cursor cursor() const;
    [[nodiscard]] std::vector<Awaited> awaited() const;
    // Events that sources have listed and the sink was not given, of all topics of their logs.
    [[nodiscard]] std::uint64_t lag() const;

    [[nodiscard]] bool has_work() const;
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const {
        return base::earliest(base::earliest(stall_at_, search_until_), sources_.next_deadline());
    }

private:
    struct Reading {
        base::EndpointId source;
        std::uint64_t number = 0;
    };
    struct Track {  // Of one log.
        std::optional<Reading> reading{};
        wire::Position target{};  // The furthest end that a reachable source has listed.
        bool is_behind = true;
        std::uint64_t survey = 0;
        Sources::Thorough thorough = Sources::Thorough::no;
        base::TimePoint survey_ends{};                    // If it is not thorough.
        wire::Position surveyed{};                        // The survey began when the log was known up to here.
        std::optional<wire::Position> blocked_at{};       // Beyond a hole or an epoch's end that may not be passed yet.
        Sources::Thorough block = Sources::Thorough::no;  // The survey that this takes.
        std::optional<base::TimePoint> stall_at{};
        base::Duration patience = kStall;
    };
    struct Offer {  // What one source can do for a log.
        Source* source = nullptr;
        Holding* holding = nullptr;  // Null: a keeper that will have it.
        std::optional<wire::Position> next{};
        int rank = 0;  // Lower is better.
    };

    void on_ready(LinkId link) override { ready_.insert(link); }
    void on_closed(LinkId link, const LinkEnd& end) override;
    void on_unlinked(Source& source) override;
    void on_changed(const Source& source) override;

    void read_link(LinkId link);
    void on_frame(Source& source, wire::LogFrame& frame);
    void on_listed(Source& source, wire::LogListed& listed);
    void on_list_end(Source& source, const wire::ListEnd& end);
    void on_batch(Source& source, const wire::LogId& log, base::Bytes& bytes);
    // False: the read was stopped.
    [[nodiscard]] bool pass_to(Source& source, const wire::Batch& batch, std::optional<GapReason> unusable);
    void on_skip(Source& source, const wire::LogId& log, const wire::Span& span);
    void on_end(Source& source, const wire::LogId& log, wire::Position end);
    void on_progress(const wire::LogId& log, Track& track);
    void report_gap(const wire::LogId& log, wire::Span span, GapReason reason);
    void complain(Source& source, const std::string& text);
    [[nodiscard]] bool make_cursor_room();
    [[nodiscard]] std::uint32_t today() const;

    // subscription_choice.cpp
    void choose(const wire::LogId& log, Track& track);
    void choose_start(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    [[nodiscard]] bool follow(const wire::LogId& log, const std::vector<Source*>& sources, wire::Position position);
    [[nodiscard]] std::vector<Offer> offers(const wire::LogId& log, const Track& track,
                                            const std::vector<Source*>& sources, wire::Position position);
    [[nodiscard]] int rank(const wire::LogId& log, const Track& track, const Offer& offer, bool has_rival,
                           wire::Position position) const;
    void check_stall(Track& track, const std::vector<Offer>& offers);
    void report_lost_tail(const wire::LogId& log, wire::Position end);
    void report_lost_tails(const wire::LogId& log, const std::vector<Source*>& sources);
    void report_lost_end(const wire::LogId& log, Track& track, const std::vector<Source*>& sources);
    // Rule 4.
    [[nodiscard]] bool may_pass(const wire::LogId& log, Track& track, wire::Position target,
                                Sources::Thorough thorough);
    [[nodiscard]] bool is_surveyed(const wire::LogId& log, const Track& track);
    [[nodiscard]] GapReason reason_of(const wire::LogId& log, wire::Position from);
    void read(const wire::LogId& log, Track& track, Source& source);
    void stop(Track& track);
    void check_caught_up();
    [[nodiscard]] bool is_forgotten(const wire::LogCursor& log) const;
    [[nodiscard]] bool has_unread(const Source& source) const;

    Port& port_;
    Links& links_;
    Counters& counters_;
    base::EndpointId self_;
    Sink& sink_;
    wire::ReaderRole role_;
    wire::Patterns patterns_;
    wire::Cursor cursor_;
    std::uint64_t salt_;  // Spreads subscribers over keepers.
    base::TimePoint began_;
    std::uint64_t age_at_begin_ms_;  // Of a start by ReadStart::Kind::stored.
    Sources sources_;
    std::map<wire::LogId, Track> tracks_;
    std::map<std::uint64_t, wire::LogId> reads_;
    std::uint64_t last_read_ = 0;
    std::set<LinkId> ready_;
    std::set<wire::LogId> dirty_;
    bool was_full_ = false;
    bool owes_caught_up_ = true;
    bool may_have_caught_up_ = true;
    std::size_t unreachable_ = 0;  // As last reported.
    std::optional<base::TimePoint> stall_at_, searching_since_, search_until_;
};

}  // namespace grapevine::services::topics

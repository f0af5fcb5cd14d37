#pragma once

// Creates the spans of a node. Node reports its inputs and effects here, so the protocol cores know nothing of tracing.
//
// Rules
//  1. A span covers the handling of an input and all its consequences. A Step begins it, and it ends when the Step and
//     every Cause taken from it are destroyed. Spans that begin meanwhile are its children. Otherwise a span is a child
//     of within(), or a root.
//  2. The span of an event begins when its input arrived (Moment), so it includes work such as checking a signature.
//  3. Work that outlives its input, such as a join, a sync or the retry of a seed, is a root span with a link to its
//     cause. Such spans are kept in a bounded table.
//  4. Our signed messages are broadcast in a producer span, whose context is signed with them. A context's times use
//     the sender's clock, so a producer that a remote span caused is a root with a link too.
//  5. Without a recorder, or if the filter refuses a span, a call costs a branch or two.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/directory/reconcile.hpp"
#include "kernel/membership/hyparview.hpp"
#include "kernel/node/node_types.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/clock_offset.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::node {

class Tracer final : public directory::Contexts {
public:
    static constexpr std::size_t kOpenMax = 64;         // Open spans per table; further ones are not recorded.
    static constexpr std::size_t kSuspicionsMax = 256;  // Suspects whose accusation spans are kept, for span links.
    static constexpr std::size_t kLinksMax = directory::kAccusersMax;

    struct Label {  // Empty for an unknown peer.
        std::string name;
        std::string type;
    };
    using RttOf = std::function<std::optional<base::Duration>(const base::EndpointId&)>;
    using LabelOf = std::function<Label(const base::EndpointId&)>;

    // `recorder` may be null. `rtt_of` tells the round-trip time of a linked peer, or is empty.
    Tracer(telemetry::Recorder* recorder, const base::EndpointId& self, LabelOf label_of, RttOf rtt_of);
    ~Tracer() override;
    Tracer(const Tracer&) = delete;
    Tracer& operator=(const Tracer&) = delete;

    // A counted reference that keeps a span open for the work it caused. Empty if nothing is being traced.
    class Cause {
    public:
        Cause() = default;
        Cause(Tracer& tracer, std::uint64_t frame) : tracer_(&tracer), frame_(frame) { tracer.retain(frame); }
        Cause(const Cause& other) : tracer_(other.tracer_), frame_(other.frame_) {
            if (tracer_ != nullptr) tracer_->retain(frame_);
        }
        Cause(Cause&& other) noexcept : tracer_(std::exchange(other.tracer_, nullptr)), frame_(other.frame_) {}
        Cause& operator=(Cause other) noexcept {
            std::swap(tracer_, other.tracer_);
            std::swap(frame_, other.frame_);
            return *this;
        }
        ~Cause() {
            if (tracer_ != nullptr) tracer_->release(frame_);
        }
        explicit operator bool() const { return tracer_ != nullptr; }
        [[nodiscard]] std::uint64_t frame() const { return frame_; }

    private:
        Tracer* tracer_ = nullptr;
        std::uint64_t frame_ = 0;
    };
    [[nodiscard]] const Cause& cause() const { return current_; }

    // A scope guard that makes a span current. Steps must end in the reverse order of their creation.
    class [[nodiscard]] Step {
    public:
        Step() = default;
        Step(Tracer& tracer, Cause next)
            : tracer_(&tracer), previous_(std::exchange(tracer.current_, std::move(next))) {}
        Step(Step&& other) noexcept
            : tracer_(std::exchange(other.tracer_, nullptr)), previous_(std::move(other.previous_)) {}
        Step& operator=(Step&&) = delete;
        ~Step() {
            if (tracer_ != nullptr) tracer_->current_ = std::move(previous_);
        }

    private:
        Tracer* tracer_ = nullptr;
        Cause previous_;
    };
    // Makes the span of `cause` current again.
    Step resume(const Cause& cause) { return cause ? Step(*this, cause) : Step(); }
    // Marks the arrival time of an input. If nested, the outermost one applies.
    class [[nodiscard]] Moment {
    public:
        explicit Moment(Tracer& tracer);
        Moment(const Moment&) = delete;
        Moment& operator=(const Moment&) = delete;
        ~Moment();

    private:
        Tracer* tracer_ = nullptr;
    };

    // Sets the caller's span as the parent for the following inputs; null for none.
    void within(const telemetry::OpenSpan* span) { within_ = span; }
    telemetry::ClockOffsets& clocks() { return clocks_; }
    [[nodiscard]] const telemetry::ClockOffsets& clocks() const { return clocks_; }

    // Swarms.
    Step subscribing(const base::SwarmId& swarm, std::string_view mesh);
    void join_asked(const base::SwarmId& swarm, const base::EndpointId& via, base::TimePoint now);
    void join_over(const base::SwarmId& swarm, std::string_view error);
    // Returns the open span of a join that waits for this peer, or null.
    [[nodiscard]] const telemetry::OpenSpan* joining(const base::EndpointId& peer) const;
    Step neighbor_up(const base::SwarmId& swarm, const base::EndpointId& peer);
    Step neighbor_down(const base::SwarmId& swarm, const base::EndpointId& peer, membership::DownReason reason);

    // Signed messages. Call signed_message_came() before the directory sees a gossiped message, and
    // signed_message_accepted() or signed_message_refused() afterwards.
    base::TraceContext signed_message(directory::Cause cause, const base::EndpointId& about) override;
    void broadcast_done(const directory::BroadcastSignedMessage& signed_message);
    void signed_message_came(const base::EndpointId& from, base::ByteView envelope, std::uint16_t hops,
                             base::TimePoint now);
    Step signed_message_accepted(const directory::Effects& effects);
    void signed_message_refused();
    // Estimates the clock offset of `peer`, which sent `context` directly to us. `rtt` overrides the link's round trip.
    std::optional<telemetry::ClockOffset> offset_of(const base::EndpointId& peer, const base::TraceContext& context,
                                                    base::TimePoint now, std::optional<base::Duration> rtt = {});

    // The application's swarms, at DEBUG. Their messages carry no context, because the application owns the payload.
    Step said(const base::SwarmId& swarm, std::size_t size_bytes);
    Step heard(const base::SwarmId& swarm, const base::EndpointId& from, std::uint16_t hops, std::size_t size_bytes);

    // Members.
    Step discovered(const base::EndpointId& id, directory::Source source);
    // The span of our own accusation begins in signed_message() and ends when it is broadcast.
    Step suspected(const base::EndpointId& accused, const directory::Accuser& accuser);
    Step refuted(const base::EndpointId& accused, directory::Refutation by);
    Step left(const base::EndpointId& id);
    Step died(const base::EndpointId& id, const std::vector<directory::Accuser>& accusers);
    Step pruned(const std::vector<const directory::EntryRemoved*>& removed, base::Duration staleness);

    // Seeds. seed_waits() records the backoff; the span covers the attempt that follows.
    void seed_waits(const base::EndpointId& seed, std::uint32_t attempt, base::Duration delay, std::string_view reason);
    void seed_tried(const base::EndpointId& seed);
    void seed_live(const base::EndpointId& seed);

    // Directory syncs. sync_opened() returns the trace context to send with the first turn.
    base::TraceContext sync_opened(ExchangeId exchange, const base::EndpointId& peer, std::uint32_t attempt);
    void sync_served(ExchangeId exchange, const base::EndpointId& peer, const wire::SyncTurn& first,
                     base::TimePoint now);
    Step sync_turn(ExchangeId exchange);
    void sync_over(ExchangeId exchange, const directory::SyncTally& tally, directory::Source source,
                   std::string_view error);

    // Ends all open spans, with `why` as their error.
    void end_all(std::string_view why);
    // Sets the attributes peer_id, peer_name and peer_node_type, as far as they are known.
    void describe(telemetry::OpenSpan& span, const base::EndpointId& peer) const;

private:
    struct Frame {
        std::size_t uses = 0;
        Cause parent;  // Keeps the parent span open until this span has ended.
        telemetry::OpenSpan span;
        bool remote = false;
        std::optional<base::SwarmId> joined;  // The swarm whose join span ends together with this span.
    };
    struct Saying {  // An own message that is signed but not yet broadcast.
        directory::Cause cause;
        base::EndpointId about;
        telemetry::OpenSpan verdict;  // The span `suspected` for an accusation, or `died` for a confirmation.
        telemetry::OpenSpan producer;
    };
    struct Join {
        telemetry::OpenSpan span;
        base::EndpointId via;
        std::int64_t attempts = 0;
    };
    struct Seed {
        std::uint32_t attempt = 0;
        base::Duration delay{};
        std::string reason;
        telemetry::OpenSpan span;
    };
    struct Arrival {  // The signed message that the directory is judging.
        telemetry::OpenSpan span;
        base::EndpointId author;
        bool remote = false;
    };

    [[nodiscard]] bool wants(const telemetry::SpanSpec& spec) const {
        return recorder_ != nullptr && recorder_->wants(spec);
    }
    [[nodiscard]] const telemetry::OpenSpan* current() const;
    [[nodiscard]] bool is_remote() const { return current_ && frames_.at(current_.frame()).remote; }
    void retain(std::uint64_t frame) { ++frames_.at(frame).uses; }
    void release(std::uint64_t frame);
    [[nodiscard]] Frame& frame(const Cause& cause) { return frames_.at(cause.frame()); }
    telemetry::OpenSpan begin(const telemetry::SpanSpec& spec);
    telemetry::OpenSpan begin_root(const telemetry::SpanSpec& spec);
    telemetry::OpenSpan event(const telemetry::SpanSpec& spec, const base::EndpointId& peer);
    [[nodiscard]] Cause begin(telemetry::OpenSpan span, bool remote, Cause parent);
    Step push(telemetry::OpenSpan span) { return push(std::move(span), is_remote()); }
    Step push(telemetry::OpenSpan span, bool remote) { return {*this, begin(std::move(span), remote, current_)}; }
    void blame(telemetry::OpenSpan& span, const directory::Accuser& accuser) const;
    telemetry::OpenSpan produce(const telemetry::SpanSpec& spec, const telemetry::OpenSpan& verdict);
    void end_join(const base::SwarmId& swarm, std::string_view error);
    void remember(const base::EndpointId& accused, const base::TraceContext& context);
    void link_accusations(telemetry::OpenSpan& span, const base::EndpointId& accused);
    telemetry::OpenSpan take_verdict(directory::Cause cause, const base::EndpointId& about);
    void end_seed(Seed& seed, std::string_view error);

    telemetry::Recorder* recorder_;
    base::EndpointId self_;
    LabelOf label_of_;
    RttOf rtt_of_;
    telemetry::ClockOffsets clocks_;
    const telemetry::OpenSpan* within_ = nullptr;
    std::map<std::uint64_t, Frame> frames_;  // Bounded by the number of open steps and causes.
    std::uint64_t last_frame_ = 0;
    Cause current_;
    std::uint64_t moment_ = 0;
    std::optional<Arrival> arrival_;
    std::vector<Saying> sayings_;
    std::map<base::SwarmId, Join> joins_;
    std::map<base::EndpointId, Seed> seeds_;
    std::map<ExchangeId, Cause> exchanges_;
    std::map<base::EndpointId, std::vector<base::TraceContext>> suspicions_;
};

}  // namespace grapevine::node

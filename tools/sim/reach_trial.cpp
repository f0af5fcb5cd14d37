#include "tools/sim/reach_trial.hpp"

#include <algorithm>
#include <array>

#include "host/stack/services.hpp"
#include "net/paths/relay_addrs.hpp"
#include "telemetry/health_codes.hpp"
#include "tools/sim/reach_sites.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kSettle = 15s;
constexpr base::Duration kRelayAway = 30s;
constexpr base::Duration kTick = 100ms;
constexpr std::size_t kLargeRequestBytes = 60'000, kStreamBytes = 20'000;
constexpr base::Duration kRestAfter = 60s;
// Invariant 4: limits on the counters of an idle node. They allow for direct path searches, which continue and restart
// with each connection. A feedback loop between probes would produce thousands.
constexpr std::array<std::pair<std::string_view, std::uint64_t>, 2> kAtRest{
    {{"paths.challenges_sent", 600}, {"directory.emitted_urgent", 4}}};
constexpr std::array<std::string_view, kRoles> kRoleNames{"a", "b", "a's gateway", "b's gateway"};

// The sequence of transfers from one worker to the other. Each is retried until it succeeds.
struct Assignment {
    enum Step : std::uint8_t { small_request, large_request, stream, done };
    Step step = small_request;
    std::optional<delivery::MessageSequence> open;
    std::optional<delivery::Ending> failure;  // The last failure.
    base::TimePoint again_at;
    std::optional<base::TimePoint> answered_at;  // When the small request was answered.
    std::size_t streamed = 0;                    // Bytes received on the current stream.
};

class ReachTrial {
public:
    ReachTrial(const ReachCase& reach, std::uint64_t seed)
        : reach_(reach), world_(reach, seed, [this](Role role, const stack::Event& event) { hear(role, event); }) {}

    ReachReport run() {
        for (const Role role : {kGatewayA, kGatewayB, kWorkerA, kWorkerB}) {
            if (role == kGatewayA && reach_.meshes == Meshes::one) continue;
            world_.start(role);
            names_[role] = world_.stack(role).node().own_name();
        }
        world_.run_for(kSettle);
        exchange(Phase::before);
        if (reach_.change != Midway::none) {
            note("the change");
            change();
            exchange(Phase::after);
        }
        if (report_.stopped == 0) judge_rest();
        const stack::Why why = world_.stack(kWorkerA).why(world_.stack(kWorkerB).id().hex(), world_.now());
        report_.is_direct = std::ranges::any_of(
            why.paths, [](const auto& path) { return path.row.is_active && !paths::is_relayed(path.row.remote); });
        return std::move(report_);
    }

private:
    static Role other(Role worker) { return worker == kWorkerA ? kWorkerB : kWorkerA; }

    void note(const std::string& line) {
        report_.log.push_back(std::to_string((world_.now() - began_) / 1ms) + " ms: " + line);
    }

    void change() {
        if (reach_.change != Midway::relay_away) return world_.change_network();
        world_.switch_relay(ReachSites::RelayPower::off);
        world_.run_for(kRelayAway);
        world_.switch_relay(ReachSites::RelayPower::on);
        note("the relay is back");
    }

    void exchange(Phase phase) {
        const Expectation expected = expectation_of(reach_, phase);
        const std::array<bool, 2> must{expected.a_reaches_b, expected.b_reaches_a};
        const base::TimePoint since = world_.now();
        errands_ = {};
        run_errands(since + kNamedWithin, {true, true});
        const std::array<std::string, 2> said{said_by(kWorkerA), said_by(kWorkerB)};
        run_errands(since + kThroughWithin, {must[0] || errands_[0].answered_at, must[1] || errands_[1].answered_at});
        const std::string when = phase == Phase::before ? "" : " after the change";
        for (const Role worker : {kWorkerA, kWorkerB}) {
            const std::string who = std::string(kRoleNames[worker]) + when;
            ++(errands_[worker].step == Assignment::done ? report_.through : report_.stopped);
            if (errands_[worker].step == Assignment::done) continue;
            note(who + " was stopped at step " + std::to_string(errands_[worker].step) +
                 "; it was said:" + said[worker]);
            if (must[worker])
                report_.findings.push_back("invariant 1: " + who + " gets nothing through");
            else
                judge_words(who, said[worker] + (errands_[worker].answered_at ? said_by(worker) : ""), expected);
        }
        if (phase == Phase::before && must[0] && must[1]) judge_calm();
        if (phase == Phase::after && errands_[0].answered_at && errands_[1].answered_at)
            report_.recovered_after = std::max(*errands_[0].answered_at, *errands_[1].answered_at) - since;
    }

    // Runs until all `awaited` transfers are done, at most until `until`.
    void run_errands(base::TimePoint until, std::array<bool, 2> awaited) {
        const auto waits = [&](Role worker) { return awaited[worker] && errands_[worker].step != Assignment::done; };
        for (; world_.now() < until && (waits(kWorkerA) || waits(kWorkerB)); world_.run_for(kTick))
            for (const Role worker : {kWorkerA, kWorkerB})
                if (waits(worker) && !errands_[worker].open && errands_[worker].again_at <= world_.now())
                    submit(worker);
    }

    void submit(Role worker) {
        Assignment& assignment = errands_[worker];
        const bool is_stream = assignment.step == Assignment::stream;
        const std::size_t bytes = assignment.step == Assignment::large_request ? kLargeRequestBytes : is_stream ? 0 : 1;
        delivery::Submission message{{names_[other(worker)]},
                                     is_stream ? delivery::MessageKind::stream : delivery::MessageKind::request,
                                     base::Bytes(bytes),
                                     {bytes == kLargeRequestBytes ? 30s : 10s}};
        assignment.open = world_.stack(worker).services()->delivery.submit(std::move(message), world_.now())->sequence;
        assignment.streamed = 0;
        world_.turn(worker);
    }

    void on_finished(Role worker, const delivery::Finished& finished) {
        Assignment& assignment = errands_[worker];
        if (assignment.open != finished.message) return;
        if (finished.ending == delivery::Ending::acknowledged ||
            std::exchange(assignment.failure, finished.ending) != finished.ending)
            note(std::string(kRoleNames[worker]) + ", step " + std::to_string(assignment.step) + ": " +
                 std::string(delivery::name(finished.ending)));
        if (finished.ending == delivery::Ending::acknowledged && assignment.step == Assignment::stream) {
            const stack::ByteStreamRef stream{stack::StreamSide::ours, finished.message.value};
            (void)world_.stack(worker).services()->streams.write(stream, base::Bytes(kStreamBytes), node::Last::yes,
                                                                 world_.now());
            return;
        }
        assignment.open.reset();
        assignment.again_at = world_.now() + (finished.ending == delivery::Ending::acknowledged ? 0ms : 500ms);
        if (finished.ending != delivery::Ending::acknowledged) return;
        if (assignment.step == Assignment::small_request) assignment.answered_at = world_.now();
        assignment.step = static_cast<Assignment::Step>(assignment.step + 1);
    }

    void on_stream(Role worker, const stack::ByteStreamEvent& event) {
        if (const auto* bytes = std::get_if<stack::StreamBytes>(&event)) {
            world_.stack(worker).services()->streams.consume(bytes->stream, bytes->data.size(), world_.now());
            Assignment& assignment = errands_[other(worker)];
            assignment.streamed += bytes->data.size();
            if (bytes->fin && assignment.step == Assignment::stream && assignment.streamed == kStreamBytes)
                assignment.step = Assignment::done;
        }
        const auto* over = std::get_if<stack::StreamOver>(&event);
        const bool is_ours = over != nullptr && over->stream.side == stack::StreamSide::ours;
        if (is_ours && errands_[worker].open == delivery::MessageSequence{over->stream.value})
            errands_[worker].open.reset();
    }

    void hear(Role role, const stack::Event& event) {
        if (const auto* handle = stack::report_in<delivery::Handle>(event))
            world_.stack(role).services()->delivery.answer(handle->handle, {}, world_.now());
        if (const auto* finished = stack::report_in<delivery::Finished>(event)) on_finished(role, *finished);
        if (const auto* stream = std::get_if<stack::ByteStreamEvent>(&event)) on_stream(role, *stream);
        const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
        if (changed == nullptr || changed->change != stack::EntryChange::died) return;
        note(std::string(kRoleNames[role]) + " declares " + changed->name + " dead");
        ++deaths_;
    }

    [[nodiscard]] std::string issues_of(Role role) {
        std::string said;
        for (const telemetry::HealthIssue& issue : world_.health(role).issues())
            said += "\n    " + std::string(kRoleNames[role]) + ", " + std::string(issue.code.name) + ": " + issue.text;
        return said;
    }

    [[nodiscard]] std::string said_by(Role worker) {
        std::string said =
            "\n    why: " + text_of(world_.stack(worker).why(names_[other(worker)], world_.now()).obstacle);
        for (const Role role : {kWorkerA, kWorkerB, kGatewayA, kGatewayB})
            if (world_.runs(role)) said += issues_of(role);
        return said;
    }

    void judge_words(const std::string& who, const std::string& said, const Expectation& expected) {
        const auto is_said = [&](std::string_view cause) { return said.find(cause) != std::string::npos; };
        if (std::ranges::none_of(expected.causes, is_said))
            report_.findings.push_back("invariant 2: " + who +
                                       " cannot deliver, and no diagnosis names a correct cause");
        for (const std::string_view cause : std::span(kCauses).subspan(1))
            if (is_said(cause) && !expected.causes.contains(cause))
                report_.findings.push_back("invariant 2: '" + std::string(cause) +
                                           "' is diagnosed, but is not a cause");
    }

    void judge_calm() {
        if (deaths_ > 0) report_.findings.emplace_back("invariant 3: a node that runs was declared dead");
        world_.run_for(1s);
        for (const Role worker : {kWorkerA, kWorkerB})
            if (const std::string said = issues_of(worker); !said.empty())
                report_.findings.push_back("invariant 3: all traffic arrives, but health reports:" + said);
    }

    [[nodiscard]] std::uint64_t count(Role role, std::string_view name) {
        const auto figures = world_.stack(role).named_counters();
        return std::ranges::find(figures, name, &node::NamedCounter::name)->value;
    }

    void judge_rest() {
        world_.run_for(kRestAfter);
        std::vector<std::uint64_t> before;
        for (const Role worker : {kWorkerA, kWorkerB})
            for (const auto& [name, most] : kAtRest)
                before.push_back(count(worker, name));
        world_.run_for(kRestAfter);
        auto earlier = before.begin();
        for (const Role worker : {kWorkerA, kWorkerB})
            for (const auto& [name, most] : kAtRest)
                if (const std::uint64_t more = count(worker, name) - *earlier++; more > most)
                    report_.findings.push_back("invariant 4: at rest, " + std::string(name) + " of " +
                                               std::string(kRoleNames[worker]) + " grew by " + std::to_string(more));
    }

    ReachCase reach_;
    ReachSites world_;
    base::TimePoint began_ = world_.now();
    std::array<std::string, kRoles> names_;
    std::array<Assignment, 2> errands_;
    std::size_t deaths_ = 0;
    ReachReport report_;
};

}  // namespace

ReachReport run_reach(const ReachCase& reach, std::uint64_t seed) {
    return ReachTrial(reach, seed).run();
}

}  // namespace grapevine::sim

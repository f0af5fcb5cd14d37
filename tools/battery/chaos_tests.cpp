// Tests of recovery: nodes are added and killed, and faults are injected one after another.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "services/fabric/lookup/mesh_fabric.hpp"
#include "tools/battery/battery.hpp"
#include "tools/chaos/soak.hpp"
#include "tools/chaos/truth.hpp"
#include "tools/commands/chaos/arena.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kJoining = 6, kRemoved = 3;
constexpr base::Duration kSupervisorTime = 35s;  // The supervisor times out after 30 s.
constexpr base::Duration kJoinMax = 30s;

// Temporary nodes that last for one test.
class Guests {
public:
    explicit Guests(Respondent supervisor) : supervisor_(std::move(supervisor)) {
        supervisor_.timeout = kSupervisorTime;
    }
    Guests(const Guests&) = delete;
    Guests& operator=(const Guests&) = delete;
    ~Guests() { (void)end(Action::stop, names_.size()); }

    base::Status start(const std::string& mesh, const std::string& type, std::size_t count) {
        const auto started = supervisor_.ask(encode(SpawnRequest{mesh, type, count, {}}));
        if (!started) return tl::unexpected(started.error());
        for_each_row(started->value, "nodes",
                     [&](const boost::json::object& row) { names_.push_back(text_in(row, "name")); });
        return {};
    }
    // Ends the last `count` temporary nodes.
    base::Status end(Action action, std::size_t count) {
        if (count == 0) return {};
        ActionRequest request{action, {names_.end() - static_cast<std::ptrdiff_t>(count), names_.end()}, true};
        names_.resize(names_.size() - count);
        const auto ended = supervisor_.ask(encode(request));
        return ended ? base::Status{} : tl::unexpected(ended.error());
    }

private:
    Respondent supervisor_;
    std::vector<std::string> names_;
};

// Chooses the node that temporary nodes are modelled on. Avoids gateways, which do extra work when they join.
const Place& model_of(const Ground& ground) {
    const auto& places = ground.places();
    const auto usual =
        std::find_if(places.begin(), places.end(), [](const Place& place) { return place.type != node::kGatewayType; });
    return usual == places.end() ? places.front() : *usual;
}

std::string text_of(const chaos::StepResult& step) {
    return chaos::to_text(step.step.faults) + ": " + std::string(chaos::name(step.result.verdict)) + ": " +
           step.result.why;
}

// Excludes relay faults if the cluster has no relay.
chaos::PlanOptions plan_for(Ground& ground) {
    chaos::PlanOptions plan;
    plan.seed = ground.seed();
    const bool has_relays = !ground.cluster().relays().empty();
    for (const chaos::PrimitiveSpec& one : chaos::primitives())
        if (has_relays || one.target != chaos::TargetKind::relay) plan.primitives.push_back(one.primitive);
    return plan;
}

Finding soak(Ground& ground, base::Duration length) {
    const std::vector<chaos::Node> nodes = ground.cluster().nodes();
    if (std::none_of(nodes.begin(), nodes.end(), [](const chaos::Node& node) { return node.accepts_faults; }))
        return skipped("no node allows faults; start them with grapevine up --allow-faults");
    chaos::SoakOptions options;
    options.is_cancelled = [] { return interrupted != 0; };
    const chaos::SoakReport report = chaos::run_soak(ground.cluster(), plan_for(ground), length, options);
    const std::size_t passed_steps = report.count(chaos::Verdict::passed);
    const std::size_t skipped_steps = report.steps.size() - passed_steps;
    for (const chaos::StepResult& step : report.steps)
        if (chaos::is_failure(step.result.verdict)) return failed(text_of(step));
    if (interrupted != 0) return skipped("was interrupted");
    if (passed_steps == 0) return skipped(report.steps.empty() ? "nothing was done" : text_of(report.steps.front()));
    return passed(std::to_string(passed_steps) + " faults noticed and healed, " + std::to_string(skipped_steps) +
                  " skipped or inconclusive");
}

}  // namespace

Finding remove_resilience(Ground& ground) {
    auto supervisor = connect_supervisor(ground.parsed());
    if (!supervisor) return failed(supervisor.error().message);
    const Place& model = model_of(ground);
    Guests guests(std::move(*supervisor));
    if (const auto started = guests.start(model.mesh, model.type, kJoining); !started)
        return started.error().code == base::ErrorCode::exhausted ? skipped(started.error().message)
                                                                  : failed(started.error().message);
    chaos::Cluster& cluster = ground.cluster();
    if (const std::string wrong = chaos::wrong_after(cluster, kJoinMax); !wrong.empty())
        return failed("after " + std::to_string(kJoining) + " nodes joined: " + wrong);
    if (const auto killed = guests.end(Action::kill, kRemoved); !killed) return failed(killed.error().message);
    const base::TimePoint since = cluster.now();
    const base::Duration limit = chaos::spec(chaos::Primitive::burst_kill).notice.within;
    if (const std::string wrong = chaos::wrong_after(cluster, limit); !wrong.empty())
        return failed(std::to_string(kRemoved) + " nodes were killed, and after " + duration_text(limit) + ": " +
                      wrong);
    return passed("noticed by all after " + nanoseconds_text((cluster.now() - since).count()));
}

Finding soak_1min(Ground& ground) {
    return soak(ground, 1min);
}
Finding soak_5min(Ground& ground) {
    return soak(ground, 5min);
}

}  // namespace grapevine::apps

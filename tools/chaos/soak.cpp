#include "tools/chaos/soak.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "tools/chaos/truth.hpp"

namespace grapevine::chaos {

namespace {

class Soak {
public:
    Soak(Cluster& cluster, const PlanOptions& plan, const SoakOptions& options)
        : cluster_(cluster), options_(options), began_(cluster.now()) {
        report_.plan = plan;
        report_.injection = options.trial.injection;
        report_.nodes = cluster.nodes();
        report_.relays = cluster.relays();
        std::sort(report_.nodes.begin(), report_.nodes.end(),
                  [](const Node& a, const Node& b) { return a.name < b.name; });
        sample();
    }
    [[nodiscard]] const SoakReport& report() const { return report_; }
    [[nodiscard]] base::Duration age() const { return cluster_.now() - began_; }
    [[nodiscard]] bool is_cancelled() const {
        return is_deserted_ || report_.steps.size() >= kStepsMax || (options_.is_cancelled && options_.is_cancelled());
    }

    void perform(Step step) {
        const std::vector<Node> before = cluster_.nodes();
        cluster_.wait(step.pause);
        StepResult done;
        done.at = age();
        done.result.verdict = Verdict::not_healed;
        done.result.why = crashed_since(cluster_, before, {});  // A node may have crashed during the pause.
        if (done.result.why.empty()) done.result = run_trial(cluster_, step.faults, options_.trial);
        is_deserted_ = std::ranges::none_of(cluster_.nodes(), &Node::is_running);
        done.step = std::move(step);
        sample();
        if (options_.on_step) options_.on_step(done);
        report_.steps.push_back(std::move(done));
    }
    SoakReport end() {
        report_.lasted = age();
        report_.is_interrupted = options_.is_cancelled && options_.is_cancelled();
        return std::move(report_);
    }

private:
    void sample() {
        for (const Node& node : report_.nodes)
            if (const auto usage = cluster_.usage(node.name)) report_.usage.push_back({age(), node.name, *usage});
    }

    Cluster& cluster_;
    const SoakOptions& options_;
    base::TimePoint began_;
    SoakReport report_;
    bool is_deserted_ = false;  // No node is left.
};

// Maps the earlier run's nodes and relays to their replacements. Those still present keep their place.
std::map<std::string, std::string> successors(const SoakReport& earlier, const SoakReport& now) {
    using Places = std::map<std::string, std::set<std::string>>;  // Names by mesh and type.
    const auto places_of = [](const SoakReport& report) {
        Places places{{"", {report.relays.begin(), report.relays.end()}}};
        for (const Node& node : report.nodes)
            places[node.mesh + '.' + node.type].insert(node.name);
        return places;
    };
    Places present = places_of(now);
    std::map<std::string, std::string> names;
    for (const auto& [place, former] : places_of(earlier)) {
        std::vector<std::string> gone, fresh;
        std::ranges::set_difference(former, present[place], std::back_inserter(gone));
        std::ranges::set_difference(present[place], former, std::back_inserter(fresh));
        for (std::size_t i = 0; i < std::min(gone.size(), fresh.size()); ++i)
            names[gone[i]] = fresh[i];
    }
    return names;
}

}  // namespace

std::size_t SoakReport::count(Verdict verdict) const {
    return static_cast<std::size_t>(std::count_if(
        steps.begin(), steps.end(), [&](const StepResult& step) { return step.result.verdict == verdict; }));
}

bool SoakReport::passed() const {
    return !is_interrupted && count(Verdict::passed) > 0 &&
           count(Verdict::passed) + count(Verdict::skipped) + count(Verdict::inconclusive) == steps.size();
}

SoakReport run_soak(Cluster& cluster, const PlanOptions& planned, base::Duration length, const SoakOptions& options) {
    Soak soak(cluster, planned, options);
    Plan plan(planned, soak.report().nodes, soak.report().relays);
    while (soak.age() < length && !soak.is_cancelled())
        soak.perform(plan.next());
    return soak.end();
}

SoakReport replay(Cluster& cluster, const SoakReport& earlier, SoakOptions options) {
    options.trial.injection = earlier.injection;
    Soak soak(cluster, earlier.plan, options);
    const auto names = successors(earlier, soak.report());
    for (const StepResult& done : earlier.steps) {
        if (soak.is_cancelled()) break;
        Step step = done.step;
        for (Fault& fault : step.faults)
            for (std::string& target : fault.targets)
                if (const auto name = names.find(target); name != names.end()) target = name->second;
        soak.perform(std::move(step));
    }
    return soak.end();
}

}  // namespace grapevine::chaos

#include "tools/chaos/plan.hpp"

#include <algorithm>
#include <map>

namespace grapevine::chaos {

namespace {

std::vector<Primitive> all_of_them() {
    std::vector<Primitive> all;
    for (const PrimitiveSpec& one : primitives())
        all.push_back(one.primitive);
    return all;
}

std::size_t targets_wanted(const Fault& fault) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    return rules.targets != 0 ? rules.targets : static_cast<std::size_t>(fault.value(Parameter::count));
}

bool is_alone(const Fault& fault) {
    return spec(fault.primitive).observers == Observers::sides;
}

}  // namespace

Plan::Plan(PlanOptions options, std::vector<Node> nodes, std::vector<std::string> relays)
    : options_(std::move(options)), rng_(options_.seed), nodes_(std::move(nodes)), relays_(std::move(relays)) {
    if (options_.primitives.empty()) options_.primitives = all_of_them();
    options_.at_once = std::clamp<std::size_t>(options_.at_once, 1, kAtOnceMax);
    std::erase_if(nodes_, [](const Node& node) { return !node.is_running || !node.accepts_faults; });
    std::sort(nodes_.begin(), nodes_.end(), [](const Node& a, const Node& b) { return a.name < b.name; });
    std::sort(relays_.begin(), relays_.end());
}

// Draws targets from one mesh, leaving at least two other nodes to detect the fault.
std::vector<std::string> Plan::draw(const Fault& fault, const std::vector<std::string>& taken) {
    const std::size_t wanted = targets_wanted(fault);
    const auto is_taken = [&](const std::string& name) {
        return std::find(taken.begin(), taken.end(), name) != taken.end();
    };
    std::map<std::string, std::vector<std::string>> groups;
    if (spec(fault.primitive).target == TargetKind::relay)
        groups["relays"] = relays_;
    else
        for (const Node& node : nodes_)
            groups[node.mesh].push_back(node.name);
    const std::size_t rest = spec(fault.primitive).target == TargetKind::relay ? 0 : 2;
    std::vector<std::vector<std::string>> fit;
    for (auto& [mesh, names] : groups) {
        std::erase_if(names, is_taken);
        if (names.size() < wanted + rest) continue;
        std::erase_if(names, [&](const std::string& name) { return std::ranges::count(options_.spared, name) > 0; });
        if (names.size() >= wanted) fit.push_back(std::move(names));
    }
    if (fit.empty()) return {};
    std::vector<std::string> names = std::move(fit[rng_.index(fit.size())]);
    rng_.shuffle(names);
    names.resize(wanted);
    std::sort(names.begin(), names.end());
    return names;
}

Step Plan::next() {
    Step step;
    step.pause = options_.pause_min;
    if (options_.pause_max > options_.pause_min) step.pause = rng_.between(options_.pause_min, options_.pause_max);
    step.pause = std::chrono::duration_cast<std::chrono::milliseconds>(step.pause);  // Reports store milliseconds.
    const std::size_t count = 1 + rng_.index(options_.at_once);
    std::vector<std::string> taken;
    while (step.faults.size() < count) {
        Fault fault = usual(options_.primitives[rng_.index(options_.primitives.size())]);
        if (is_alone(fault) && !step.faults.empty()) break;
        fault.targets = draw(fault, taken);
        taken.insert(taken.end(), fault.targets.begin(), fault.targets.end());
        const bool ends = is_alone(fault) || fault.targets.empty();
        step.faults.push_back(std::move(fault));
        if (ends) break;
    }
    return step;
}

Fault Plan::complete(Fault fault) {
    if (fault.targets.empty()) fault.targets = draw(fault, {});
    return fault;
}

}  // namespace grapevine::chaos

// Injected faults. They are forwarded to browsers, and recorded in the timeline next to their effects.

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::console {

// Returns `name` unchanged if no node has it, e.g. for a relay.
std::string World::id_named(const std::string& name) const {
    std::string out = name;
    nodes_.each([&](const Id& id, const NodeRow& row) {
        if (row.digest.name == name) out = id.hex();
    });
    return out;
}

void World::end_fault(const Moment& at) {
    if (!fault_) return;
    TimelineEvent over = *std::exchange(fault_, std::nullopt);
    over.kind = "fault_over";
    over.text += ": ended";
    timeline_.add(std::move(over), at);
}

void World::on_experiment(const ExperimentFact& fact, const Moment& at) {
    experiment_news_.push_back(fact.json);
    ++last_experiment_news_;
    if (experiment_news_.size() > kExperimentNewsMax) experiment_news_.pop_front();
    if (fact.event == "reverted" || fact.is_over) end_fault(at);
    if (fact.event != "applied" || fact.is_control) return;
    TimelineEvent event;
    event.kind = "fault";
    event.text = base::joined(fact.faults, " + ");
    for (const std::string& target : fact.targets)
        event.who.push_back(id_named(target));
    if (!event.who.empty()) {
        event.node = event.who.front();
        event.who.erase(event.who.begin());
        if (fact.targets.front().find("://") == std::string::npos)
            event.mesh = fact.targets.front().substr(0, fact.targets.front().find('.'));
    }
    fault_ = event;
    timeline_.add(std::move(event), at);
}

std::vector<std::string> World::experiment_news_after(std::uint64_t seq) const {
    const std::uint64_t fresh = last_experiment_news_ - std::min(seq, last_experiment_news_);
    const auto count = static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(fresh, experiment_news_.size()));
    return {experiment_news_.end() - count, experiment_news_.end()};
}

}  // namespace grapevine::console

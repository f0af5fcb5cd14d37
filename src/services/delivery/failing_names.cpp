#include "services/delivery/failing_names.hpp"

#include <algorithm>

namespace grapevine::services {

void FailingNames::on_finished(const delivery::Finished& finished, base::TimePoint now) {
    using enum delivery::Ending;
    const auto noted = open_.extract(finished.message);
    if (finished.ending == cancelled || finished.ending == too_large) return;
    if (finished.ending == acknowledged || finished.ending == handler_failed) {
        if (!noted.empty()) names_.erase(noted.mapped());
        return;
    }
    std::erase_if(names_, [&](const auto& entry) { return now - entry.second.last >= kFailingFor; });
    if (names_.size() >= kFailingNamesMax && !names_.contains(finished.name))
        names_.erase(std::ranges::min_element(names_, {}, [](const auto& entry) { return entry.second.failures; }));
    FailingName& name = names_.try_emplace(finished.name, FailingName{finished.name, 0, now}).first->second;
    ++name.failures;
    name.last = now;
    name.ending = finished.ending;
    name.text = base::to_text(finished.payload);
}

std::vector<FailingName> FailingNames::failing(base::TimePoint now) const {
    std::vector<FailingName> out;
    for (const auto& [text, name] : names_)
        if (name.failures >= kFailuresMin && name.last - name.first >= kFailingAfter && now - name.last < kFailingFor)
            out.push_back(name);
    return out;
}

}  // namespace grapevine::services

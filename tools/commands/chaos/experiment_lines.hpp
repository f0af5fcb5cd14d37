#pragma once

// Makes the events of a trial or a soak, and hands each to RunEvents at once.

#include <cstdint>
#include <span>
#include <string_view>

#include <boost/json/object.hpp>

#include "tools/chaos/soak.hpp"
#include "tools/chaos/trial.hpp"
#include "tools/commands/chaos/run_events.hpp"

namespace grapevine::apps {

class ExperimentLines final : public chaos::TrialObserver {
public:
    ExperimentLines(const cli::Parsed& parsed, ExperimentKind kind) : events_(parsed, kind) {}

    void begun(std::string_view command, std::uint64_t seed);
    void on_applied(std::span<const chaos::Fault> faults, chaos::Injection injection) override;
    void on_noticed(const chaos::Notice& notice) override;
    void on_reverted() override;
    void on_healed(base::Duration after) override;
    // Reports the end of a trial. Later events belong to the next step.
    void judged(std::span<const chaos::Fault> faults, const chaos::TrialResult& result);
    // `more` adds members to the event.
    void ended(boost::json::object more = {});

private:
    void write(std::string_view event, const boost::json::object& more);
    void write_step(std::string_view event, boost::json::object more);

    RunEvents events_;
    std::uint64_t step_ = 1;
    std::uint64_t passed_ = 0, failed_ = 0, skipped_ = 0;
};

}  // namespace grapevine::apps

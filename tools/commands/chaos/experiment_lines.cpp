#include "tools/commands/chaos/experiment_lines.hpp"

#include <boost/json/array.hpp>

#include "api/toolkit/json.hpp"
#include "base/json.hpp"
#include "base/units.hpp"

namespace grapevine::apps {
namespace {

using boost::json::array;
using boost::json::object;

array fault_texts(std::span<const chaos::Fault> faults) {
    return base::array_of(faults, [](const chaos::Fault& fault) { return cli::json_text(chaos::to_text(fault)); });
}

array targets_of(std::span<const chaos::Fault> faults) {
    array out;
    for (const chaos::Fault& fault : faults)
        for (const std::string& target : fault.targets)
            out.emplace_back(cli::json_text(target));
    return out;
}

}  // namespace

// A closed output must not end a trial, whose faults still have to be reverted.
void ExperimentLines::write(std::string_view event, const object& more) {
    (void)events_.tell(event, more);
}

void ExperimentLines::write_step(std::string_view event, object more) {
    more["step"] = step_;
    write(event, more);
}

void ExperimentLines::begun(std::string_view command, std::uint64_t seed) {
    write("begun", {{"command", command}, {"seed", seed}});
}

void ExperimentLines::on_applied(std::span<const chaos::Fault> faults, chaos::Injection injection) {
    write_step("applied", {{"faults", fault_texts(faults)},
                           {"targets", targets_of(faults)},
                           {"control", injection == chaos::Injection::nothing}});
}

void ExperimentLines::on_noticed(const chaos::Notice& notice) {
    write_step("noticed", {{"observer", cli::json_text(notice.observer)},
                           {"subject", cli::json_text(notice.subject)},
                           {"after_ms", base::in_ms(notice.after.value_or(base::Duration{}))}});
}

void ExperimentLines::on_reverted() {
    write_step("reverted", {});
}

void ExperimentLines::on_healed(base::Duration after) {
    write_step("healed", {{"after_ms", base::in_ms(after)}});
}

void ExperimentLines::judged(std::span<const chaos::Fault> faults, const chaos::TrialResult& result) {
    write_step("judged", {{"faults", fault_texts(faults)},
                          {"verdict", chaos::name(result.verdict)},
                          {"why", cli::json_text(result.why)}});
    ++step_;
    ++(result.verdict == chaos::Verdict::passed ? passed_ : !chaos::is_failure(result.verdict) ? skipped_ : failed_);
}

void ExperimentLines::ended(object more) {
    more["passed"] = passed_;
    more["failed"] = failed_;
    more["skipped"] = skipped_;
    write("ended", more);
}

}  // namespace grapevine::apps

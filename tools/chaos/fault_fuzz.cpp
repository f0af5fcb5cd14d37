// Faults as people type them and reports as files have them: any text is refused with a message, or has one normal
// form.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "tools/chaos/report.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = base::as_text(base::ByteView(data, size));
    if (const auto fault = chaos::parse_fault(text)) {
        GRAPEVINE_ASSERT(chaos::parse_fault(to_text(*fault)) == *fault, "a fault keeps its normal form");
        for (const auto& rule : spec(fault->primitive).parameters)
            GRAPEVINE_ASSERT(
                rule.parameter == chaos::Parameter::count_ ||
                    (fault->value(rule.parameter) >= rule.least && fault->value(rule.parameter) <= rule.most),
                "a value in its range");
    } else {
        GRAPEVINE_ASSERT(!fault.error().message.empty(), "a refusal in words");
    }
    if (const auto report = chaos::read_report(text)) {
        const auto again = chaos::read_report(to_json(*report));
        GRAPEVINE_ASSERT(again && again->steps.size() == report->steps.size(), "a report that was read is written");
        for (std::size_t i = 0; i < report->steps.size(); ++i)
            GRAPEVINE_ASSERT(again->steps[i].step == report->steps[i].step, "the same steps");
    }
    return 0;
}

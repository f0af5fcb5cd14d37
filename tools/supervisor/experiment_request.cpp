#include "tools/supervisor/experiment_request.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "cli/shared/text.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::apps {
namespace {

constexpr std::array<std::string_view, 3> kExperimentKinds{"chaos-run", "chaos-soak", "test"};

// Absent is an empty list.
std::vector<std::string> wished_names(RequestReader& in, std::string_view member) {
    const boost::json::value* list = in.find(member);
    std::vector<std::string> out;
    if (list == nullptr) return out;
    const bool is_list = list->is_array() && list->get_array().size() <= kExperimentNamesMax;
    if (!is_list) {
        in.refuse("request: '" + std::string(member) + "' must be a list of at most " +
                  std::to_string(kExperimentNamesMax) + " names");
        return out;
    }
    for (const boost::json::value& item : list->get_array()) {
        const std::string_view text = item.is_string() ? std::string_view(item.get_string()) : std::string_view();
        out.push_back(in.take("", wire::parse_name(member, text)));
    }
    return out;
}

std::optional<ExperimentKind> decode_kind(RequestReader& in) {
    const auto found = std::find(kExperimentKinds.begin(), kExperimentKinds.end(), in.text("kind", 32));
    if (found != kExperimentKinds.end()) return static_cast<ExperimentKind>(found - kExperimentKinds.begin());
    in.refuse("request: 'kind' must be chaos-run, chaos-soak or test");
    return std::nullopt;
}

bool is_plain(std::string_view word) {
    return std::all_of(word.begin(), word.end(), [](char c) { return c > ' ' && c < 0x7F; });
}

void append_seed(RequestReader& in, std::vector<std::string>& words) {
    words.insert(words.end(), {"--seed", std::to_string(in.number("seed", {0, kExperimentSeedMax}, 1))});
}

void decode_fault(RequestReader& in, std::vector<std::string>& words) {
    const chaos::Fault fault = in.take("", chaos::parse_fault(in.text("fault", chaos::kFaultBytesMax)));
    if (fault.primitive == chaos::Primitive::count_) return;  // It was refused.
    for (const std::string& target : fault.targets)
        if (target.starts_with('-') || !is_plain(target))
            in.refuse("request: 'fault': '" + base::printable(target) + "' is no node");
    const std::string text = chaos::to_text(fault);
    for (std::size_t begin = 0; begin < text.size();) {
        const std::size_t end = std::min(text.find(' ', begin), text.size());
        words.push_back(text.substr(begin, end - begin));
        begin = end + 1;
    }
}

void decode_soak(RequestReader& in, std::vector<std::string>& words) {
    const auto most = static_cast<std::uint64_t>(kExperimentLengthMax / std::chrono::milliseconds(1));
    const std::uint64_t length = in.number("for_ms", {1000, most}, 60'000);
    words.insert(words.end(), {"--for", base::written(std::chrono::milliseconds(length))});
    const std::vector<std::string> primitives = wished_names(in, "primitives");
    for (const std::string& primitive : primitives)
        static_cast<void>(in.take("", chaos::parse_primitive(primitive)));
    if (!primitives.empty()) words.insert(words.end(), {"--primitives", joined(primitives, ",")});
    const std::uint64_t rate = in.number("messages_per_s", {0, kExperimentRateMax}, 0);
    if (rate > 0) words.insert(words.end(), {"--while", "delivery=" + std::to_string(rate) + "/s"});
}

}  // namespace

std::string_view name(ExperimentKind kind) {
    return kExperimentKinds.at(static_cast<std::size_t>(kind));
}

ExperimentRequest decode_experiment(RequestReader& in) {
    const std::optional<ExperimentKind> kind = decode_kind(in);
    if (!kind) return {};
    ExperimentRequest out{*kind, {}, true};
    switch (out.kind) {
        case ExperimentKind::chaos_run:
            out.words = {"chaos", "run"};
            decode_fault(in, out.words);
            if (in.flag("control")) out.words.emplace_back("--control");
            break;
        case ExperimentKind::chaos_soak:
            out.words = {"chaos", "soak"};
            decode_soak(in, out.words);
            break;
        case ExperimentKind::test:
            out.words = {"test", "run"};
            for (std::string& test : wished_names(in, "tests"))
                out.words.push_back(std::move(test));
            if (out.words.size() == 2) out.words.emplace_back("--all");
            out.needs_faults = in.flag("faults");
            if (out.needs_faults) out.words.emplace_back("--with-faults");
            break;
    }
    append_seed(in, out.words);
    return out;
}

ExperimentEventRequest decode_reported_event(RequestReader& in) {
    ExperimentEventRequest out{decode_kind(in).value_or(ExperimentKind::test),
                               in.text("command", kExperimentCommandMax)};
    if (const boost::json::value* event = in.find("event"); event != nullptr && event->is_object())
        out.event = boost::json::serialize(*event);
    else
        in.refuse("request: 'event' must be an object");
    return out;
}

}  // namespace grapevine::apps

#include "tools/chaos/report.hpp"

#include <algorithm>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/units.hpp"

namespace grapevine::chaos {

namespace {

namespace json = boost::json;

constexpr std::size_t kNodesMax = 1024;
constexpr std::int64_t kPauseMax = 86'400'000;  // Milliseconds.

json::value ms(const std::optional<base::Duration>& duration) {
    return duration ? json::value(base::in_ms(*duration)) : json::value(nullptr);
}

json::array texts(const std::vector<std::string>& list) {
    return json::array(list.begin(), list.end());
}

json::object notice_object(const Notice& notice) {
    return {{"observer", notice.observer},
            {"subject", notice.subject},
            {"of", spec(notice.primitive).name},
            {"after_ms", ms(notice.after)}};
}

json::object step_object(const StepResult& done) {
    return {{"at_ms", ms(done.at)},
            {"pause_ms", ms(done.step.pause)},
            {"faults", base::array_of(done.step.faults, [](const Fault& fault) { return to_text(fault); })},
            {"verdict", name(done.result.verdict)},
            {"why", done.result.why},
            {"noticed", base::array_of(done.result.notices, notice_object)},
            {"noticed_ms", ms(done.result.noticed_after())},
            {"healed_ms", ms(done.result.healed_after)},
            {"running_before", texts(done.result.running_before)},
            {"running_after", texts(done.result.running_after)}};
}

json::object usage_object(const UsageSample& sample) {
    return {{"at_ms", ms(sample.at)},
            {"node", sample.node},
            {"memory_bytes", sample.usage.memory_bytes},
            {"cpu_ms", ms(sample.usage.cpu)},
            {"descriptors", sample.usage.descriptors}};
}

json::object node_object(const Node& node) {
    return {{"name", node.name}, {"mesh", node.mesh}, {"type", node.type}, {"running", node.is_running}};
}

json::object counts_of(const SoakReport& report) {
    json::object out;
    for (const Verdict verdict : {Verdict::passed, Verdict::not_noticed, Verdict::noticed_falsely, Verdict::not_healed,
                                  Verdict::skipped, Verdict::inconclusive}) {
        std::string key(name(verdict));
        std::replace(key.begin(), key.end(), ' ', '_');
        out[key] = report.count(verdict);
    }
    return out;
}

// Reads JSON members. After the first error, which it keeps, it returns empty values.
class Reader {
public:
    [[nodiscard]] const std::string& error() const { return error_; }
    void refuse(std::string_view key, std::string_view rule) {
        if (error_.empty()) error_ = "report: " + base::printable(key) + ": " + std::string(rule);
    }

    const json::array& array(const json::object& in, std::string_view key, std::size_t most) {
        static const json::array kNone;
        const json::value* value = in.if_contains(key);
        if (value != nullptr && value->is_array() && value->get_array().size() <= most) return value->get_array();
        refuse(key, "must be an array of at most " + std::to_string(most) + " items");
        return kNone;
    }
    std::string text(const json::value& value, std::string_view key) {
        if (value.is_string() && value.get_string().size() <= kFaultBytesMax) return std::string(value.get_string());
        refuse(key, "want a text");
        return "";
    }
    std::string text(const json::object& in, std::string_view key) {
        const json::value* value = in.if_contains(key);
        return text(value == nullptr ? json::value() : *value, key);
    }
    std::uint64_t number(const json::object& in, std::string_view key) {
        if (const auto number = base::unsigned_member(in, key)) return *number;
        refuse(key, "must be a whole number, 0 or more");
        return 0;
    }

private:
    std::string error_;
};

Node read_node(const json::value& value, Reader& reader) {
    if (!value.is_object()) {
        reader.refuse("nodes", "want objects");
        return {};
    }
    const json::object& in = value.get_object();
    return {reader.text(in, "name"), reader.text(in, "mesh"), reader.text(in, "type"), true, true};
}

Step read_step(const json::value& value, Reader& reader) {
    Step step;
    if (!value.is_object()) {
        reader.refuse("steps", "want objects");
        return step;
    }
    const json::object& in = value.get_object();
    const std::uint64_t pause = reader.number(in, "pause_ms");
    if (pause > static_cast<std::uint64_t>(kPauseMax)) reader.refuse("pause_ms", "more than a day");
    step.pause = std::chrono::milliseconds(std::min(pause, static_cast<std::uint64_t>(kPauseMax)));
    for (const json::value& line : reader.array(in, "faults", kAtOnceMax)) {
        auto fault = parse_fault(reader.text(line, "faults"));
        if (!fault)
            reader.refuse("faults", fault.error().message);
        else
            step.faults.push_back(std::move(*fault));
    }
    return step;
}

}  // namespace

std::string to_json(const SoakReport& report) {
    const auto name_of = [](Primitive primitive) { return spec(primitive).name; };
    const json::object plan{{"primitives", base::array_of(report.plan.primitives, name_of)},
                            {"spared", texts(report.plan.spared)},
                            {"pause_min_ms", ms(report.plan.pause_min)},
                            {"pause_max_ms", ms(report.plan.pause_max)},
                            {"at_once", report.plan.at_once}};
    return json::serialize(json::object{{"build", report.build},
                                        {"seed", report.plan.seed},
                                        {"control", report.injection == Injection::nothing},
                                        {"lasted_ms", ms(report.lasted)},
                                        {"interrupted", report.is_interrupted},
                                        {"passed", report.passed()},
                                        {"counts", counts_of(report)},
                                        {"plan", plan},
                                        {"nodes", base::array_of(report.nodes, node_object)},
                                        {"relays", texts(report.relays)},
                                        {"steps", base::array_of(report.steps, step_object)},
                                        {"usage", base::array_of(report.usage, usage_object)}});
}

base::Result<SoakReport> read_report(std::string_view text) {
    if (text.size() > kReportBytesMax) return base::invalid("report: more than 64 MiB");
    boost::system::error_code error;
    const json::value value = json::parse(text, error);
    if (error || !value.is_object()) return base::invalid("report: is not a JSON object");
    const json::object& in = value.get_object();
    if (!in.contains("steps")) return base::invalid("report: has no steps; expected a file from chaos soak --report");
    Reader reader;
    SoakReport report;
    if (const json::value* control = in.if_contains("control"); control != nullptr && *control != json::value(false))
        report.injection = Injection::nothing;
    report.build = reader.text(in, "build");
    report.plan.seed = reader.number(in, "seed");
    for (const json::value& node : reader.array(in, "nodes", kNodesMax))
        report.nodes.push_back(read_node(node, reader));
    for (const json::value& relay : reader.array(in, "relays", kNodesMax))
        report.relays.push_back(reader.text(relay, "relays"));
    for (const json::value& step : reader.array(in, "steps", kStepsMax)) {
        report.steps.push_back({{}, read_step(step, reader), {}});
        if (!reader.error().empty()) break;
    }
    if (!reader.error().empty()) return base::invalid(reader.error());
    return report;
}

}  // namespace grapevine::chaos

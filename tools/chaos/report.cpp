#include "tools/chaos/report.hpp"

#include <algorithm>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"

namespace grapevine::chaos {

namespace {

namespace json = boost::json;

constexpr std::size_t kNodesMax = 1024;
constexpr std::int64_t kPauseMax = 86'400'000;  // Milliseconds.

std::int64_t ms(base::Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

json::value ms(const std::optional<base::Duration>& duration) {
    return duration ? json::value(ms(*duration)) : json::value(nullptr);
}

json::array texts(const std::vector<std::string>& list) {
    json::array out;
    for (const std::string& text : list)
        out.emplace_back(text);
    return out;
}

json::object object_of(const StepResult& done) {
    json::array faults;
    for (const Fault& fault : done.step.faults)
        faults.emplace_back(to_text(fault));
    json::array notices;
    for (const Notice& notice : done.result.notices)
        notices.push_back(json::object{{"observer", notice.observer},
                                       {"subject", notice.subject},
                                       {"of", spec(notice.primitive).name},
                                       {"after_ms", ms(notice.after)}});
    return {{"at_ms", ms(done.at)},
            {"pause_ms", ms(done.step.pause)},
            {"faults", std::move(faults)},
            {"verdict", name(done.result.verdict)},
            {"why", done.result.why},
            {"noticed", std::move(notices)},
            {"noticed_ms", ms(done.result.noticed_after())},
            {"healed_ms", ms(done.result.healed_after)},
            {"running_before", texts(done.result.running_before)},
            {"running_after", texts(done.result.running_after)}};
}

json::array usage_of(const SoakReport& report) {
    json::array out;
    for (const UsageSample& sample : report.usage)
        out.push_back(json::object{{"at_ms", ms(sample.at)},
                                   {"node", sample.node},
                                   {"memory_bytes", sample.usage.memory_bytes},
                                   {"cpu_ms", ms(sample.usage.cpu)},
                                   {"descriptors", sample.usage.descriptors}});
    return out;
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
        const json::value* value = in.if_contains(key);
        if (value != nullptr && value->is_uint64()) return value->get_uint64();
        if (value != nullptr && value->is_int64() && value->get_int64() >= 0)
            return static_cast<std::uint64_t>(value->get_int64());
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
    json::array steps, nodes, chosen;
    for (const StepResult& done : report.steps)
        steps.push_back(object_of(done));
    for (const Node& node : report.nodes)
        nodes.push_back(
            json::object{{"name", node.name}, {"mesh", node.mesh}, {"type", node.type}, {"running", node.is_running}});
    for (const Primitive primitive : report.plan.primitives)
        chosen.emplace_back(spec(primitive).name);
    const json::object plan{{"primitives", std::move(chosen)},
                            {"spared", texts(report.plan.spared)},
                            {"pause_min_ms", ms(report.plan.pause_min)},
                            {"pause_max_ms", ms(report.plan.pause_max)},
                            {"at_once", report.plan.at_once}};
    return json::serialize(json::object{{"build", report.build},
                                        {"seed", report.plan.seed},
                                        {"control", report.deed == Deed::nothing},
                                        {"lasted_ms", ms(report.lasted)},
                                        {"interrupted", report.is_interrupted},
                                        {"passed", report.passed()},
                                        {"counts", counts_of(report)},
                                        {"plan", plan},
                                        {"nodes", std::move(nodes)},
                                        {"relays", texts(report.relays)},
                                        {"steps", std::move(steps)},
                                        {"usage", usage_of(report)}});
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
        report.deed = Deed::nothing;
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

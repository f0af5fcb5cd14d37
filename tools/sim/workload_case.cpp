#include "tools/sim/workload_case.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "tools/sim/command.hpp"
#include "tools/sim/toml_reader.hpp"
#include "tools/sim/workload_operations.hpp"

namespace grapevine::sim {

namespace {

constexpr std::uint64_t kChoicesMax = (std::uint64_t{1} << 63U) - 1;  // TOML integers are signed 64-bit.
constexpr std::uint64_t kStepTimeMax = 86'400'000'000'000;            // A day, in nanoseconds.
constexpr std::uint64_t kAbsentMax = 1000;

WorkloadStep read_workload_step(TomlReader reader) {
    WorkloadStep step;
    step.number = reader.integer("number", 1, kWorkloadOperationsMax).value_or(0);
    step.at = base::Duration(static_cast<std::int64_t>(reader.integer("at-ns", 0, kStepTimeMax).value_or(0)));
    step.operation = reader.text("do").value_or("");
    step.choices = reader.integer("choices", 0, kChoicesMax).value_or(0);
    if (find_operation(step.operation) == nullptr) reader.fail("do", "is not a workload operation");
    reader.finish();
    return step;
}

}  // namespace

WorkloadCase make_case(const WorkloadOptions& options, std::string finding) {
    WorkloadCase made{std::move(finding), options};
    made.options.steps = plan_workload(options);
    made.options.operations = made.options.steps->size();
    made.options.only.clear();
    made.options.features = features_of(options);
    return made;
}

std::string to_text(const WorkloadCase& what) {
    GRAPEVINE_ASSERT(what.options.steps.has_value(), "a case without its operations");
    std::string text = "finding = " + quote(what.finding) + "\nseed = " + std::to_string(what.options.seed) + "\n";
    std::string features;
    for (const Feature feature : features_of(what.options))
        features += (features.empty() ? "" : ", ") + quote(kFeatureNames[static_cast<std::size_t>(feature)]);
    if (!features.empty()) text += "features = [" + features + "]\n";
    const std::string absent = base::joined(what.options.absent, ", ", [](auto node) { return std::to_string(node); });
    if (!absent.empty()) text += "absent = [" + absent + "]\n";
    for (const WorkloadStep& step : *what.options.steps)
        text += "\n[[step]]\nnumber = " + std::to_string(step.number) + "\nat-ns = " + std::to_string(step.at.count()) +
                "\ndo = \"" + step.operation + "\"\nchoices = " + std::to_string(step.choices) + "\n";
    return text;
}

base::Result<WorkloadCase> parse_case(std::string_view text, std::string_view source) {
    const auto root = parse_toml(text, source);
    if (!root) return tl::unexpected(root.error());
    WorkloadCase read;
    base::Status status;
    TomlReader reader(*root, source, "", status);
    read.finding = reader.text("finding").value_or("");
    read.options.seed = reader.integer("seed", 0, kChoicesMax).value_or(0);
    read.options.absent = reader.integers("absent", kAbsentMax);
    Features& features = read.options.features.emplace();
    for (const std::string& name : reader.texts("features")) {
        const auto found = std::ranges::find(kFeatureNames, name);
        if (found == kFeatureNames.end()) reader.fail("features", "names an unknown feature");
        features.insert(static_cast<Feature>(found - kFeatureNames.begin()));
    }
    std::vector<WorkloadStep>& all = read.options.steps.emplace();
    if (const auto* steps = reader.tables("step")) {
        if (steps->size() > kWorkloadOperationsMax) reader.fail("step", "has too many entries");
        for (std::size_t i = 0; i < steps->size() && i < kWorkloadOperationsMax; ++i)
            all.push_back(read_workload_step({*(*steps)[i].as_table(), source, "[[step]]", status}));
    }
    reader.finish();
    if (!status) return tl::unexpected(status.error());
    read.options.operations = all.size();
    return read;
}

base::Result<WorkloadCase> load_case(const std::string& file) {
    const auto text = read_file("case", file);
    return text ? parse_case(*text, file) : tl::unexpected(text.error());
}

}  // namespace grapevine::sim

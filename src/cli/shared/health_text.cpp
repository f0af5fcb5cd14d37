#include "cli/shared/health_text.hpp"

#include "base/encoding.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kHealthTextMax = 2048;
constexpr std::size_t kIllNodesShown = 4;

Tint tint_of(const std::string& state) {
    if (state == "healthy") return Tint::good;
    return state == "warning" || state == "joining" ? Tint::warn : Tint::bad;
}

}  // namespace

std::string health_text(const Terminal& terminal, const object& health) {
    const std::string state = text_in(health, "state").empty() ? "unknown" : text_in(health, "state");
    const std::string text = base::printable(text_in(health, "text"), kHealthTextMax);
    return tinted(terminal, tint_of(state), base::printable(state)) + (text.empty() ? "" : ", " + text);
}

std::string issue_lines(const Terminal& terminal, const object& health) {
    std::string out;
    for_each_row(health, "issues", [&](const object& issue) {
        out += "  " + tinted(terminal, tint_of(text_in(issue, "severity")), base::printable(text_in(issue, "code"))) +
               " for " + duration_text(number_in(issue, "age_ms")) + ": " +
               base::printable(text_in(issue, "text"), kHealthTextMax) + "\n";
    });
    return out;
}

std::string issues_of_asked(const Terminal& terminal, const object& directory) {
    if (const object* health = object_in(directory, "health")) return issue_lines(terminal, *health);
    std::string out;
    std::size_t ill = 0;
    for_each_row(directory, "health", [&](const object& node) {
        const std::string lines = issue_lines(terminal, node);
        if (!lines.empty() && ++ill <= kIllNodesShown) out += base::printable(text_in(node, "name")) + ":\n" + lines;
    });
    for_each_row(directory, "apart", [&](const object& part) {
        const std::vector<std::string> names = texts_in(part, "nodes");
        if (names.size() == 2) {
            out += tinted(terminal, Tint::warn, "mesh " + base::printable(text_in(part, "mesh")) + " is in parts") +
                   ": " + base::printable(names[0]) + " and " + base::printable(names[1]) +
                   " do not know each other (start one with a --seed of the other)\n";
        }
    });
    return ill <= kIllNodesShown
               ? out
               : out + std::to_string(ill - kIllNodesShown) + " more nodes have issues: see grapevine health\n";
}

}  // namespace grapevine::apps

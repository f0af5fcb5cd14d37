#pragma once

// The file `forwarding` of a data directory, which keeps the rules that commands have set.
//
// For each service and each listening address, the later change wins: a command overrides the settings until the
// settings change that same rule. To tell, the file also records the settings as they were. That is a three-way merge.
//
// The file is a JSON object with the members "settings", "rules" and "pinned". Each has the lists of ForwardTexts.

#include <functional>
#include <string>
#include <string_view>

#include "services/forward/forward_rules.hpp"

namespace grapevine::services::forward {

inline constexpr std::string_view kRulesFile = "forwarding";
inline constexpr std::size_t kRulesFileMax = 1U << 20U;  // Bytes.

// The lists of ForwardTexts, by the keys of their settings.
inline constexpr std::pair<std::string_view, std::vector<std::string> ForwardTexts::*> kRuleLists[] = {
    {"expose", &ForwardTexts::expose},
    {"allow", &ForwardTexts::allow},
    {"proxy_protocol", &ForwardTexts::proxy_protocol},
    {"forward", &ForwardTexts::forward},
    {"proxy", &ForwardTexts::proxy}};

struct SavedRules {
    ForwardRules settings;
    ForwardRules rules;     // `settings` with the changes that commands have made, and with pinned names.
    ForwardRules pinned{};  // `settings`, entry for entry, with pinned names.
    friend bool operator==(const SavedRules&, const SavedRules&) = default;
};

std::string encode_saved_rules(const SavedRules& saved);
base::Result<SavedRules> decode_saved_rules(std::string_view subject, std::string_view text);

// Returns `settings` with the pins that its entries have in `saved`. `pin` gives those of new entries.
ForwardRules with_pins_of(const SavedRules& saved, ForwardRules settings,
                          const std::function<std::string(const std::string&)>& pin);
// Returns `rules`, except that each rule that differs between `before` and `after` is taken from `after`.
ForwardRules merged(ForwardRules rules, const ForwardRules& before, const ForwardRules& after);

}  // namespace grapevine::services::forward

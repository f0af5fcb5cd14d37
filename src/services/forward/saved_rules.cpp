#include "services/forward/saved_rules.hpp"

#include <boost/json/serialize.hpp>

#include "base/json.hpp"

namespace grapevine::services::forward {

namespace {

boost::json::object object_of_rules(const ForwardRules& rules) {
    const ForwardTexts texts = texts_of(rules);
    boost::json::object object;
    for (const auto& [name, list] : kRuleLists)
        object[name] = boost::json::array((texts.*list).begin(), (texts.*list).end());
    return object;
}

base::Result<ForwardRules> rules_in(const boost::json::object& file, std::string_view member) {
    const boost::json::object* object = base::object_in(file, member);
    ForwardTexts texts;
    for (const auto& [name, list] : kRuleLists) {
        if (object == nullptr || !object->contains(name))
            return base::invalid("has no list " + std::string(member) + '.' + std::string(name));
        texts.*list = base::texts_in(*object, name);
    }
    return parse_forward_rules(texts);
}

template <typename Rules>
void merge_changes(Rules& rules, const Rules& before, const Rules& after) {
    for (const auto& [key, rule] : before)
        if (!after.contains(key)) rules.erase(key);
    for (const auto& [key, rule] : after)
        if (const auto old = before.find(key); old == before.end() || old->second != rule)
            rules.insert_or_assign(key, rule);
}

}  // namespace

std::string encode_saved_rules(const SavedRules& saved) {
    return boost::json::serialize(boost::json::object{{"settings", object_of_rules(saved.settings)},
                                                      {"rules", object_of_rules(saved.rules)},
                                                      {"pinned", object_of_rules(saved.pinned)}}) +
           '\n';
}

base::Result<SavedRules> decode_saved_rules(std::string_view subject, std::string_view text) {
    const auto file = base::parse_json_object(subject, text);
    if (!file) return tl::unexpected(file.error());
    SavedRules saved;
    for (const auto& [member, rules] :
         {std::pair("settings", &saved.settings), {"rules", &saved.rules}, {"pinned", &saved.pinned}}) {
        auto read = rules_in(*file, member);
        if (!read) return base::invalid(std::string(subject) + ": " + read.error().message);
        *rules = std::move(*read);
    }
    return saved;
}

ForwardRules with_pins_of(const SavedRules& saved, ForwardRules settings,
                          const std::function<std::string(const std::string&)>& pin) {
    std::map<std::pair<std::string, std::string>, std::string> pins;  // By service and entry.
    for (const auto& [service, rule] : saved.settings.exposed)
        if (const auto pinned = saved.pinned.exposed.find(service); pinned != saved.pinned.exposed.end())
            for (std::size_t i = 0; i < std::min(rule.allowed.size(), pinned->second.allowed.size()); ++i)
                pins[{service, rule.allowed[i]}] = pinned->second.allowed[i];
    for (auto& [service, rule] : settings.exposed)
        for (std::string& who : rule.allowed) {
            const auto known = pins.find({service, who});
            who = known != pins.end() ? known->second : pin(who);
        }
    return settings;
}

ForwardRules merged(ForwardRules rules, const ForwardRules& before, const ForwardRules& after) {
    merge_changes(rules.exposed, before.exposed, after.exposed);
    merge_changes(rules.forwards, before.forwards, after.forwards);
    return rules;
}

}  // namespace grapevine::services::forward

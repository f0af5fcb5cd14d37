// The settings that `grapevine init` and `join` save, and the token.

#include <boost/json/serialize.hpp>

#include "api/cpp/joining.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "base/encoding.hpp"
#include "host/files/data_dir.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "platform/files/files.hpp"
#include "platform/process/process.hpp"
#include "services/forward/saved_rules.hpp"

namespace grapevine::cli {

namespace {

constexpr std::string_view kKeptOrigin = "kept in ";

bool is_never_kept(std::string_view key) {
    return key == "data_dir" || key == "token" || key == "join_timeout" || key == "ephemeral";
}

// A JSON string is a TOML string, too.
std::string kept_item(std::string_view key, const std::string& item) {
    std::error_code ignored;
    const bool is_path = key == "ticket" || key == "relay_ca";
    return boost::json::serialize(
        boost::json::string_view(is_path ? std::filesystem::absolute(item, ignored).string() : item));
}

}  // namespace

std::filesystem::path default_node_dir(const Environment& environment) {
    if (io::prefers_host_node(environment)) return io::host_node_dir();
    const std::filesystem::path state = io::state_dir(environment);
    return state.empty() ? state : state / "default";
}

base::Status Settings::add_kept(const std::filesystem::path& data_dir) {
    const std::filesystem::path path = data_dir / kKeptSettingsFile;
    if (std::error_code ignored; data_dir.empty() || !std::filesystem::exists(path, ignored)) return {};
    // Check the format first, so that a newer release's settings are not reported as unknown keys.
    if (const auto known = host::check_data_format(data_dir); !known) return known;
    std::vector<std::string_view> keys;
    for (const Setting& setting : settings_table())
        if (!is_never_kept(setting.key)) keys.push_back(setting.key);
    const auto kept = read_config_file(path, keys);
    if (!kept) return tl::unexpected(kept.error());
    for (const Setting& setting : settings_table()) {
        SettingValue& value = values_[setting.key];
        if (value.origin != "default") continue;
        if (setting.key == "data_dir") value.items = {data_dir.string()};
        if (const auto found = kept->find(setting.key); found != kept->end())
            value = {found->second.items,
                     std::string(kKeptOrigin) + path.string() + ":" + std::to_string(found->second.line)};
    }
    return {};
}

std::string Settings::kept_text() const {
    std::string text = "# The settings of this node, which you may change. `grapevine config` lists all keys.\n";
    for (const Setting& setting : settings_table()) {
        const SettingValue& value = at(setting.key);
        const bool was_given = value.origin.starts_with("flag") || value.origin.starts_with("environment") ||
                               value.origin.starts_with(kKeptOrigin);
        if (is_never_kept(setting.key) || !(was_given || setting.key == "type")) continue;
        std::string items;
        for (const std::string& item : value.items)
            items += (items.empty() ? "" : ", ") + kept_item(setting.key, item);
        text += std::string(setting.key) + " = " + (setting.arity == Setting::Arity::many ? '[' + items + ']' : items) +
                '\n';
    }
    return text;
}

void Settings::add_saved_state() {
    namespace forward = services::forward;
    const std::filesystem::path data_dir = at("data_dir").text();
    if (data_dir.empty()) return;
    const auto ticket = stack::read_saved_ticket(host::DirectoryFiles(data_dir));
    if (ticket && ticket->value.issuance && ticket->value.types != at("type").items)
        values_["type"] = {ticket->value.types, "the node's ticket"};
    const std::filesystem::path path = data_dir / forward::kRulesFile;
    const auto saved = forward::decode_saved_rules(
        "", io::read_file("", path, forward::kRulesFileMax, io::Privacy::anyone).value_or(""));
    const ForwardingOptions given = forwarding();
    const auto settings =
        forward::parse_forward_rules({given.expose, given.allow, given.proxy_protocol, given.forward, given.proxy});
    if (!saved || !settings) return;
    const forward::ForwardTexts before = texts_of(*settings),
                                after = texts_of(merged(saved->rules, saved->pinned,
                                                        with_pins_of(*saved, *settings, std::identity())));
    for (const auto& [key, list] : forward::kRuleLists)
        if (before.*list != after.*list) values_[key] = {after.*list, "changed since, kept in " + path.string()};
}

base::Result<std::string> Settings::token() const {
    return read_token(token_);
}

}  // namespace grapevine::cli

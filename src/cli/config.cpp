
#include <algorithm>
#include <cstdlib>
#include <utility>

#include <grapevine/node.hpp>

#include "api/cpp/node_main_settings.hpp"
#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

std::string as_json(const cli::Settings& settings) {
    boost::json::array rows;
    for (const cli::Setting& setting : cli::settings_table()) {
        const cli::SettingValue& value = settings.at(setting.key);
        rows.emplace_back(boost::json::object{{"key", cli::json_text(setting.key)},
                                              {"value", cli::json_texts(value.items)},
                                              {"origin", cli::json_text(value.origin)},
                                              {"variable", cli::json_text(setting.variable)}});
    }
    return cli::json_line({{"file", cli::json_text(settings.file().string())}, {"settings", std::move(rows)}});
}

std::string padded(std::string text, std::size_t width) {
    text.resize(std::max(text.size(), width), ' ');
    return text;
}

std::string as_table(const cli::Settings& settings) {
    std::size_t key_width = 0;
    std::size_t value_width = 0;
    for (const cli::Setting& setting : cli::settings_table()) {
        key_width = std::max(key_width, setting.key.size());
        value_width = std::max(value_width, std::min<std::size_t>(settings.at(setting.key).text().size(), 32));
    }
    std::string out;
    for (const cli::Setting& setting : cli::settings_table()) {
        const cli::SettingValue& value = settings.at(setting.key);
        const std::string text = value.items.empty() ? "-" : value.text();
        out += padded(std::string(setting.key), key_width + 2) + padded(text + "  ", value_width + 2) + value.origin +
               "\n";
    }
    return out;
}

int run_config(const cli::Parsed& parsed) {
    auto settings = cli::Settings::load(parsed, io::variable, {});
    if (!settings) return cli::fail_with(settings.error());
    settings->add_saved_state();
    for (const std::string& name : cli::unknown_variables(io::environment_entries()))
        cli::complain("warning: " + name + ": no such setting, ignored");
    return print(parsed.has("--json") ? as_json(*settings) : as_table(*settings));
}

}  // namespace

Command config_command() {
    return {.name = "config",
            .summary = "show each setting of a node and where its value comes from",
            .details =
                "Takes the flags of `grapevine node`, so that a command line can be checked before it is run. Of a "
                "setting and a command such as `grapevine expose`, the later change to a service or address wins.",
            .codes = "0 shown, 1 failed, 2 a value breaks its rule, 4 no such configuration file",
            .flags = joined_flags(cli::node_flags(""), {kJsonFlag}),
            .run = run_config};
}

}  // namespace grapevine::apps

#include "api/c/settings.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "api/c/arguments.hpp"
#include "api/cpp/convert.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "api/cpp/node_reload.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "platform/process/process.hpp"

namespace grapevine::capi {

namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

Pairs read_pairs(const std::string& argument, const char* const* texts) {
    require(argument, texts);
    Pairs pairs;
    for (; *texts != nullptr; ++texts) {
        if (pairs.size() == cli::kArgumentsMax) refuse(argument, "are too many, or do not end with NULL");
        const std::string text = text_of(argument + "[" + std::to_string(pairs.size()) + "]", *texts);
        const std::size_t equals = text.find('=');
        if (equals == std::string::npos) refuse(argument, "'" + base::printable(text) + "' is not KEY=VALUE");
        pairs.emplace_back(text.substr(0, equals), text.substr(equals + 1));
    }
    return pairs;
}

void add(cli::Parsed& flags, const std::string& key, const std::string& value) {
    const auto& table = cli::settings_table();
    const auto setting = std::ranges::find(table, key, &cli::Setting::key);
    if (setting == table.end()) {
        std::vector<std::string_view> keys;
        for (const cli::Setting& one : table)
            keys.push_back(one.key);
        const std::string hint = base::did_you_mean(key, keys);
        refuse(base::printable(key),
               "is not a setting" + (hint.empty() ? "; the settings are " + base::joined(keys) : hint));
    }
    if (setting->arity == cli::Setting::Arity::none && value == "false") return;
    if (setting->arity == cli::Setting::Arity::none && value != "true") refuse(key, "must be true or false");
    flags.values[std::string(setting->flag)].push_back(value);
}

// Replaces the flag name at the start of an error with the key, which is what the caller wrote.
template <typename T>
T in_terms_of_keys(base::Result<T>&& result) {
    if (result) return std::move(*result);
    Failure failure = failure_of(result.error());
    const std::string first = failure.message.substr(0, failure.message.find_first_of(": "));
    for (const cli::Setting& setting : cli::settings_table())
        if (setting.flag == first) failure.message.replace(0, first.size(), setting.key);
    throw Failure(std::move(failure));
}

// As in the C++ API, only logging is configured from the environment.
const char* log_variable(const char* name) {
    return std::string_view(name).starts_with("MESH_LOG") ? io::variable(name) : nullptr;
}

}  // namespace

NodeSettings read_settings(const char* const* settings) {
    NodeSettings read;
    cli::Parsed flags;
    const Pairs pairs = read_pairs("settings", settings);
    for (const auto& [key, value] : pairs)
        if (key != "log_to")
            add(flags, key, value);
        else if (value == "queue" || value == "stderr")
            read.logs_to_queue = value == "queue";
        else
            refuse(key, "must be stderr or queue");
    const bool is_program = std::ranges::none_of(std::array{"--type", "--token", "--data-dir", "--seed", "--ticket"},
                                                 [&](const char* flag) { return flags.has(flag); });
    for (const std::string key : {"mesh", "type"})
        if (!flags.has("--" + key) && !flags.has("--token") && !is_program) refuse(key, "is required");
    const cli::Settings loaded =
        in_terms_of_keys(cli::Settings::load(flags, log_variable, {}, cli::Settings::Home::none));
    read.options = in_terms_of_keys(is_program ? loaded.unnamed_options() : loaded.node_options());
    if (std::ranges::count(pairs, Pairs::value_type{"leaf", "false"}) > 0) read.options.leaf = false;
    read.options.token = in_terms_of_keys(loaded.token());
    // The default in the settings table is meant for logs on disk.
    if (!flags.has("--retention-size")) read.options.events.retention_bytes = 0;
    read.configure = [loaded](io::Log& log) { configure_log(log, loaded); };
    return read;
}

ForwardingOptions read_forwarding(const char* const* rules) {
    ForwardingOptions options;
    for (const auto& [key, value] : read_pairs("rules", rules)) {
        auto* list = key == "expose"           ? &options.expose
                     : key == "allow"          ? &options.allow
                     : key == "proxy_protocol" ? &options.proxy_protocol
                     : key == "forward"        ? &options.forward
                     : key == "proxy"          ? &options.proxy
                                               : nullptr;
        if (list == nullptr) refuse(base::printable(key), "must be expose, allow, proxy_protocol, forward or proxy");
        list->push_back(value);
    }
    return options;
}

}  // namespace grapevine::capi

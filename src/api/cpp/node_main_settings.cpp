#include "api/cpp/node_main_settings.hpp"

#include <algorithm>
#include <string>

#include "api/cpp/convert.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/ids.hpp"
#include "base/parsing.hpp"
#include "host/files/admission_files.hpp"
#include "host/stack/modules.hpp"
#include "services/forward/forward_rules.hpp"

namespace grapevine::cli {
namespace {

constexpr base::DurationRange kAnyTime{{}, std::chrono::weeks(5200), std::chrono::milliseconds(1)};
// Minimum staleness, in gossip intervals. A live node survives two lost refreshes.
constexpr int kStalenessIntervals = 3;
constexpr std::size_t kListMax = 64;  // Seeds or addresses of one node.

constexpr Flag kConfigFlag{"--config", Arity::one, "FILE",
                           "configuration file (default grapevine/config.toml in $XDG_CONFIG_HOME or %APPDATA%)"};

}  // namespace

std::string SettingValue::text() const {
    return base::joined(items, ",");
}

std::vector<Flag> node_flags(std::string_view fixed_type) {
    constexpr Arity kArities[] = {Arity::none, Arity::one, Arity::many};
    std::vector<Flag> flags{kConfigFlag};
    for (const SettingGroup& group : setting_groups())
        for (const Setting& one : group.settings)
            if (fixed_type.empty() || one.key != "type")
                flags.push_back({one.flag,
                                 kArities[static_cast<std::size_t>(one.arity)],
                                 one.value,
                                 one.help,
                                 one.fallback,
                                 one.variable,
                                 {},
                                 group.title});
    return flags;
}

std::filesystem::path default_config_file(const Environment& environment) {
    const auto base = io::config_dir(environment);
    return base.empty() ? base : base / "config.toml";
}

std::vector<std::string> unknown_variables(char** environment) {
    std::vector<std::string> out;
    for (; environment != nullptr && *environment != nullptr; ++environment) {
        const std::string_view entry = *environment;
        const std::string_view name = entry.substr(0, entry.find('='));
        const auto& table = settings_table();
        if (name.starts_with("MESH_") && std::none_of(table.begin(), table.end(), [&](const Setting& setting) {
                return setting.variable == name;
            })) {
            out.emplace_back(name);
        }
    }
    return out;
}

base::Result<Settings> Settings::load(const Parsed& flags, const Environment& environment, const NodePreset& preset,
                                      Home home) {
    Settings settings;
    const auto file = settings.read_file(flags, environment);
    if (!file) return tl::unexpected(file.error());
    for (const Setting& setting : settings_table())
        settings.values_[setting.key] = settings.find(setting, flags, environment, *file, preset);
    SettingValue& token = settings.values_["token"];
    if (!token.items.empty()) settings.token_ = std::exchange(token.items.front(), "(secret)");
    std::filesystem::path data_dir = settings.at("data_dir").text();
    const bool is_unnamed = settings.at("mesh").items.empty() && !settings.is_on("ephemeral");
    if (data_dir.empty() && is_unnamed && home == Home::default_node_dir) data_dir = default_node_dir(environment);
    if (const auto added = settings.add_kept(data_dir); !added) return tl::unexpected(added.error());
    if (const auto checked = settings.check(); !checked) return tl::unexpected(checked.error());
    return settings;
}

// A file that was asked for must exist; the default one need not.
base::Result<FileValues> Settings::read_file(const Parsed& flags, const Environment& environment) {
    const bool asked = flags.has(kConfigFlag.name);
    file_ = asked ? std::filesystem::path(flags.text(kConfigFlag.name)) : default_config_file(environment);
    std::error_code ignored;
    if (file_.empty() || (!asked && !std::filesystem::exists(file_, ignored))) {
        file_.clear();
        return FileValues{};
    }
    std::vector<std::string_view> keys;
    for (const Setting& setting : settings_table())
        keys.push_back(setting.key);
    return read_config_file(file_, keys);
}

SettingValue Settings::find(const Setting& setting, const Parsed& flags, const Environment& environment,
                            const FileValues& file, const NodePreset& preset) const {
    if (setting.key == "type" && !preset.type.empty()) return {{preset.type}, "program"};
    if (flags.has(setting.flag)) {
        const bool is_switch = setting.arity == Setting::Arity::none;
        return {is_switch ? std::vector<std::string>{"true"} : flags.list(setting.flag),
                "flag " + std::string(setting.flag)};
    }
    const std::string variable(setting.variable);
    if (const char* text = environment(variable.c_str()); text != nullptr && *text != '\0') {
        const bool list = setting.arity == Setting::Arity::many;
        return {list ? services::split_list(text) : std::vector<std::string>{text}, "environment " + variable};
    }
    if (const auto found = file.find(setting.key); found != file.end())
        return {found->second.items, "file " + file_.string() + ":" + std::to_string(found->second.line)};
    const std::uint32_t budget = setting.key == "cpu_budget_millicores" ? preset.cpu_budget_millicores
                                 : setting.key == "memory_budget"       ? preset.memory_budget_kib
                                                                        : 0;
    if (budget != 0) return {{std::to_string(budget) + (setting.key == "memory_budget" ? "KiB" : "")}, "program"};
    return {services::split_list(setting.fallback), "default"};
}

base::Status Settings::check() const {
    for (const Setting& setting : settings_table()) {
        const SettingValue& value = at(setting.key);
        const std::size_t most = setting.arity == Setting::Arity::many ? kListMax : 1;
        if (value.items.size() > most) {
            return base::invalid(std::string(setting.flag) + ": more than " + std::to_string(most) + " (from " +
                                 value.origin + ")");
        }
        for (const std::string& item : value.items) {
            auto checked = setting.check(setting, item);
            if (!checked) {
                const bool plain = value.origin.starts_with("flag");
                return base::invalid(checked.error().message + (plain ? "" : " (from " + value.origin + ")"));
            }
        }
    }
    const auto [expose, allow, proxy_protocol, forward, proxy] = forwarding();
    if (const auto rules = services::forward::parse_forward_rules({expose, allow, proxy_protocol, forward, proxy});
        !rules)
        return base::invalid("--" + rules.error().message);
    return {};
}

ForwardingOptions Settings::forwarding() const {
    return {at("expose").items, at("allow").items, at("proxy_protocol").items, at("forward").items, at("proxy").items};
}

std::uint64_t Settings::number(std::string_view key) const {
    const auto value = base::parse_number("", at(key).text(), 0, UINT64_MAX);
    return value.value_or(0);  // check() has refused everything else.
}

base::Duration Settings::time(std::string_view key) const {
    const std::string text = at(key).text();
    const auto time = base::parse_duration("", text.substr(text.starts_with('-') ? 1 : 0), kAnyTime);
    return time.value_or(base::Duration::zero()) * (text.starts_with('-') ? -1 : 1);
}

base::Status Settings::read_admission(NodeOptions& options) const {
    const std::vector<std::string>& authorities = at("authority").items;
    if (authorities.size() > stack::kAuthoritiesMax) {
        return base::invalid("--authority: more than " + std::to_string(stack::kAuthoritiesMax) + " (from " +
                             at("authority").origin + ")");
    }
    options.authority = authorities.empty() ? "" : authorities.front();
    options.second_authority = authorities.size() < 2 ? "" : authorities.back();
    for (const std::string& file : at("ticket").items) {
        const auto ticket = host::read_ticket_file(file);
        if (!ticket)
            return base::fail(ticket.error().code,
                              "--ticket: " + ticket.error().message + " (from " + at("ticket").origin + ")");
        options.tickets.push_back(wire::admission_text(*ticket));
    }
    return {};
}

base::Result<NodeOptions> Settings::node_options() const {
    for (const Setting& setting : settings_table()) {
        if ((setting.key == "mesh" || setting.key == "type") && at(setting.key).items.empty() && token_.empty()) {
            return base::invalid(std::string(setting.flag) + ": is required (or " + std::string(setting.variable) +
                                 ", or '" + std::string(setting.key) + "' in the configuration file)");
        }
    }
    return unnamed_options();
}

base::Result<NodeOptions> Settings::unnamed_options() const {
    const base::Duration interval = time("gossip_interval_ms");
    const base::Duration staleness = time("staleness_ms");
    if (staleness < kStalenessIntervals * interval) {
        return base::invalid("--staleness: " + base::written(staleness) + " is less than three gossip intervals of " +
                             base::written(interval));
    }
    using std::chrono::milliseconds;
    NodeOptions options;
    options.gossip_interval = std::chrono::duration_cast<milliseconds>(interval);
    options.staleness = std::chrono::duration_cast<milliseconds>(staleness);
    options.clock_offset = std::chrono::duration_cast<milliseconds>(time("clock_offset_ms"));
    options.stream_outage = std::chrono::duration_cast<milliseconds>(time("stream_outage"));
    options.stream_memory_mib = static_cast<std::uint32_t>(size("stream_memory") >> 20U);
    options.forwarding = forwarding();
    options.events.keep = at("keep").items;
    options.events.keep_last = at("keep_last").items;
    options.events.retention_bytes = size("retention_size");
    options.events.retention_age = std::chrono::duration_cast<std::chrono::seconds>(time("retention_age"));
    for (const std::string& item : at("quota").items)
        options.events.quotas[item.substr(0, item.find('='))] = *base::parse_size("", item.substr(item.find('=') + 1));
    for (const services::Module& module : stack::modules())
        for (const Setting& setting : module.settings)
            if (module.create != nullptr && at(setting.key).origin != "default")
                options.service_settings[std::string(setting.key)] = at(setting.key).items;
    options.mesh = at("mesh").text();
    options.type = at("type").text();
    options.seeds = at("seeds").items;
    options.dns_origin = at("dns_origin").text();
    options.dht_bootstrap = at("dht_bootstrap").items;
    options.pkarr = at("pkarr").text();
    options.mdns = is_on("mdns");
    options.fabric = at("fabric").text();
    options.fabric_seeds = at("fabric_seeds").items;
    options.bind = at("bind").origin == "default" ? std::vector<std::string>{} : at("bind").items;
    options.advertise = at("advertise").items;
    options.relays = at("relays").items;
    options.relay_ca = at("relay_ca").text();
    options.serve_relay = is_on("serve_relay");
    if (at("leaf").origin != "default") options.leaf = is_on("leaf");
    options.keep_alive = std::chrono::duration_cast<milliseconds>(time("keep_alive"));
    if (!at("max_leaves").items.empty()) options.max_leaves = static_cast<std::uint32_t>(number("max_leaves"));
    options.allow_faults = is_on("allow_faults");
    options.drain = std::chrono::duration_cast<milliseconds>(time("drain"));
    options.group_access = is_on("group_access");
    options.observers = at("observers").items;
    options.managers = at("managers").items;
    options.remote_rules = is_on("remote_rules");
    options.join_timeout = std::chrono::duration_cast<milliseconds>(time("join_timeout"));
    options.dumbpipe = is_on("dumbpipe");
    options.data_dir = at("data_dir").text();
    options.cpu_budget_millicores = static_cast<std::uint32_t>(number("cpu_budget_millicores"));
    options.memory_budget_kib = static_cast<std::uint32_t>(size("memory_budget") >> 10U);
    if (const auto read = read_admission(options); !read) return tl::unexpected(read.error());
    return options;
}

}  // namespace grapevine::cli

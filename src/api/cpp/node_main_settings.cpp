#include "api/cpp/node_main_settings.hpp"

#include <algorithm>
#include <string>

#include "api/cpp/convert.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "host/discovery/pkarr_finder.hpp"
#include "host/files/admission_files.hpp"
#include "host/forward/forward_rules.hpp"
#include "kernel/wire/topic_names.hpp"
#include "net/wire/dns.hpp"
#include "telemetry/filter.hpp"

namespace grapevine::cli {
namespace {

// Their variables end with _MS, and so a number without a unit is in milliseconds.
constexpr base::DurationRange kIntervals{std::chrono::milliseconds(50), std::chrono::hours(1),
                                         std::chrono::milliseconds(1)};
constexpr base::DurationRange kStalenesses{std::chrono::milliseconds(50), std::chrono::hours(24),
                                           std::chrono::milliseconds(1)};
constexpr base::DurationRange kUpToADay{std::chrono::milliseconds(0), std::chrono::hours(24),
                                        std::chrono::milliseconds(1)};
constexpr base::DurationRange kRetentions{std::chrono::seconds(1), std::chrono::weeks(5200)};
constexpr base::DurationRange kJoinTimeouts{std::chrono::milliseconds(100), std::chrono::hours(24)};
constexpr int kStalenessIntervals = 3;  // A refresh may be lost twice before a living node is dropped.
constexpr std::uint64_t kMillicoresMax = 1'024'000;
constexpr std::uint64_t kMemoryKibMax = 0xffff'ffff;
constexpr std::size_t kNameMax = 63;
constexpr std::size_t kListMax = 64;  // Seeds or addresses of one node.

constexpr Flag kConfigFlag{"--config", Arity::one, "FILE",
                           "configuration file (default $XDG_CONFIG_HOME/grapevine/config.toml, if it exists)"};

tl::unexpected<base::Error> refuse(const Setting& setting, const std::string& why) {
    return base::invalid(std::string(setting.name) + ": " + why);
}

base::Status check_name(const Setting& setting, const std::string& text) {
    if (is_name(text)) return {};
    return refuse(
        setting, "'" + base::printable(text) + "' is no name: at most 63 of a-z, 0-9 and '-', and the first is no '-'");
}

base::Status check_given(const Setting& setting, const std::string& text) {
    if (text.empty()) return refuse(setting, "must not be empty");
    return {};
}

template <std::uint64_t high>
base::Status check_number(const Setting& setting, const std::string& text) {
    const auto number = parse_number(setting.name, text, 0, high);
    return number ? base::Status{} : base::Status(tl::unexpected(number.error()));
}

template <const base::DurationRange& range>
base::Status check_time(const Setting& setting, const std::string& text) {
    const auto time = base::parse_duration(setting.name, text, range);
    return time ? base::Status{} : base::Status(tl::unexpected(time.error()));
}

std::string without_sign(const std::string& text) {
    return text.substr(text.starts_with('-') ? 1 : 0);
}

base::Status check_offset(const Setting& setting, const std::string& text) {
    return check_time<kUpToADay>(setting, without_sign(text));
}

// Validates a setting with its own parser.
template <auto parse>
base::Status check_by(const Setting& setting, const std::string& text) {
    if (const auto parsed = parse(text); !parsed) return refuse(setting, parsed.error().message);
    return {};
}

// A ticket, or "<64 hex>@<ip:port>".
base::Status check_seed(const Setting& setting, const std::string& text) {
    const std::size_t at = text.find('@');
    if (at == std::string::npos) return check_by<parse_dialable_ticket>(setting, text);
    const auto id = check_by<base::EndpointId::parse>(setting, text.substr(0, at));
    return id ? check_by<parse_bind>(setting, text.substr(at + 1)) : id;
}

// The same, or "<64 hex>@<host:port>", or "<64 hex>".
base::Status check_own_seed(const Setting& setting, const std::string& text) {
    return parse_seed(text) ? base::Status{} : check_seed(setting, text);
}

base::Status check_choice(const Setting& setting, const std::string& text) {
    std::string_view rest = setting.value;
    while (!rest.empty()) {
        const std::size_t bar = rest.find('|');
        if (rest.substr(0, bar) == text) return {};
        rest.remove_prefix(bar == std::string_view::npos ? rest.size() : bar + 1);
    }
    return refuse(setting, "'" + base::printable(text) + "' is none of " + std::string(setting.value));
}

base::Status check_switch(const Setting& setting, const std::string& text) {
    if (text == "true" || text == "false" || text == "0" || text == "1") return {};
    return refuse(setting, "'" + base::printable(text) + "' is none of true|false");
}

base::Result<std::uint64_t> parse_log_size(std::string_view text) {
    auto size = parse_size("size", text);
    if (size && *size < (64U << 10U)) return base::invalid("'" + base::printable(text) + "' is less than 64KiB");
    return size;
}

base::Result<std::pair<std::string, std::uint64_t>> parse_quota(std::string_view text) {
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos || !is_name(text.substr(0, equals)))
        return base::invalid("'" + base::printable(text) + "' is not TENANT=SIZE");
    const auto size = parse_log_size(text.substr(equals + 1));
    if (!size) return tl::unexpected(size.error());
    return std::pair(std::string(text.substr(0, equals)), *size);
}

std::vector<std::string> split(std::string_view text) {
    std::vector<std::string> items;
    while (!text.empty()) {
        const std::size_t comma = text.find(',');
        if (comma != 0) items.emplace_back(text.substr(0, comma));
        text.remove_prefix(comma == std::string_view::npos ? text.size() : comma + 1);
    }
    return items;
}

std::filesystem::path directory_of(const Environment& environment, const char* variable, const char* under_home) {
    const char* set = environment(variable);
    if (set != nullptr && *set == '/')  // The XDG specification: a relative path is to be ignored.
        return set;
    const char* home = environment("HOME");
    return home != nullptr && *home == '/' ? std::filesystem::path(home) / under_home : std::filesystem::path{};
}

constexpr std::array<Setting, kSettingCount> kTable{{
    {SettingId::mesh, "--mesh", Arity::one, "NAME", "the mesh to belong to; required", "", "MESH_ID", "mesh",
     check_name},
    {SettingId::type, "--type", Arity::one, "NAME", "the node's type, for example broker; required", "",
     "MESH_NODE_TYPE", "type", check_name},
    {SettingId::bind, "--bind", Arity::many, "ADDR", "IP:PORT or [IP6]:PORT to listen at; port 0 chooses one",
     "0.0.0.0:0,[::]:0", "MESH_BIND_ADDR", "bind", check_by<parse_bind>},
    {SettingId::seeds, "--seed", Arity::many, "TICKET", "a node to join through, as ticket, ID@IP:PORT or ID@HOST:PORT",
     "", "MESH_SEED_NODES", "seeds", check_own_seed},
    {SettingId::data_dir, "--data-dir", Arity::one, "DIR",
     "identity, lock and control socket (default: the first free one under $XDG_STATE_HOME/grapevine/MESH)", "",
     "MESH_DATA_DIR", "data_dir", check_given},
    {SettingId::gossip_interval, "--gossip-interval", Arity::one, "TIME",
     "least time between own digests, as in 2s; a number alone is in ms", "2000", "MESH_GOSSIP_INTERVAL_MS",
     "gossip_interval_ms", check_time<kIntervals>},
    {SettingId::staleness, "--staleness", Arity::one, "TIME",
     "drop a node unheard of for this long, as in 30s; at least three gossip intervals; a number alone is in ms",
     "30000", "MESH_STALENESS_MS", "staleness_ms", check_time<kStalenesses>},
    {SettingId::cpu_budget, "--cpu-budget", Arity::one, "MILLICORES", "CPU budget to state; 0 states none", "0",
     "MESH_CPU_BUDGET", "cpu_budget_millicores", check_number<kMillicoresMax>},
    {SettingId::memory_budget, "--memory-budget", Arity::one, "KIB", "memory budget to state; 0 states none", "0",
     "MESH_MEMORY_BUDGET", "memory_budget_kib", check_number<kMemoryKibMax>},
    {SettingId::log, "--log", Arity::one, "FILTER",
     "what to log and trace: a level and exceptions, as in info,gossip=debug", "info", "MESH_LOG", "log",
     check_by<telemetry::Filter::parse>},
    {SettingId::log_format, "--log-format", Arity::one, "human|json", "how lines on stderr look", "human",
     "MESH_LOG_FORMAT", "log_format", check_choice},
    {SettingId::clock_offset, "--clock-offset", Arity::one, "TIME",
     "for tests: show a wall clock that is so far ahead, or behind: -5s", "0", "MESH_CLOCK_OFFSET_MS",
     "clock_offset_ms", check_offset},
    {SettingId::mdns, "--mdns", Arity::one, "true|false", "find nodes of the mesh on the local network, without a seed",
     "false", "MESH_MDNS_ENABLE", "mdns", check_switch},
    {SettingId::fabric, "--fabric", Arity::one, "NAME", "the fabric whose meshes this one is to know", "default",
     "MESH_FABRIC", "fabric", check_name},
    {SettingId::fabric_seeds, "--fabric-seed", Arity::many, "TICKET",
     "a gateway of another mesh of the fabric, as --seed", "", "MESH_FABRIC_SEEDS", "fabric_seeds", check_seed},
    {SettingId::authority, "--authority", Arity::many, "ID",
     "close the mesh: the public id of its authority; needs a ticket. Two while the mesh changes its authority", "",
     "MESH_AUTHORITY", "authority", check_by<base::EndpointId::parse>},
    {SettingId::ticket, "--ticket", Arity::many, "FILE",
     "admission to a closed mesh, the own one or one to visit, from grapevine mesh admit", "", "MESH_TICKET", "ticket",
     check_given},
    {SettingId::advertise, "--advertise", Arity::many, "ADDR",
     "tell others this address, IP or IP:PORT, in place of this machine's own", "", "MESH_ADVERTISE", "advertise",
     check_by<parse_advertised>},
    {SettingId::relays, "--relay", Arity::many, "URL",
     "a relay through which others reach this node where no direct path leads to it", "", "MESH_RELAY_URLS", "relays",
     check_by<wire::RelayUrl::parse>},
    {SettingId::relay_ca, "--relay-ca", Arity::one, "FILE",
     "trust relays that these authorities certify (PEM), in place of the system's authorities", "", "MESH_RELAY_CA",
     "relay_ca", check_given},
    {SettingId::serve_relay, "--serve-relay", Arity::none, "",
     "be a relay for others, over TCP at the same port; for a node that everybody can reach", "false",
     "MESH_SERVE_RELAY", "serve_relay", check_switch},
    {SettingId::dns_origin, "--dns-origin", Arity::one, "NAME",
     "find seeds that are only an id in the DNS below this name, as in dns.iroh.link", "", "MESH_DNS_ORIGIN",
     "dns_origin", check_by<wire::DnsName::parse>},
    {SettingId::pkarr, "--pkarr", Arity::one, "URL",
     "publish this node at this pkarr server, and find seeds there that are only an id", "", "MESH_PKARR", "pkarr",
     check_by<io::parse_http_url>},
    {SettingId::dht_bootstrap, "--dht-bootstrap", Arity::many, "HOST:PORT",
     "publish this node in the BitTorrent DHT, entered here, and find seeds there that are only an id", "",
     "MESH_DHT_BOOTSTRAP", "dht_bootstrap", check_by<parse_host_port>},
    {SettingId::allow_faults, "--allow-faults", Arity::none, "",
     "for tests: let local programs inject faults into this node, as lost packets or a full disk", "false",
     "MESH_ALLOW_FAULTS", "allow_faults", check_switch},
    {SettingId::stream_outage, "--stream-outage", Arity::one, "TIME",
     "how long open streams wait for a peer that does not answer; a number alone is in ms", "60000",
     "MESH_STREAM_OUTAGE_MS", "stream_outage_ms", check_time<kUpToADay>},
    {SettingId::stream_memory, "--stream-memory", Arity::one, "MIB", "what all open streams may buffer", "512",
     "MESH_STREAM_MEMORY", "stream_memory_mib", check_number<kMemoryKibMax / 1024>},
    {SettingId::expose, "--expose", Arity::many, "SERVICE=ADDR", "offer a local server as a service: pg=127.0.0.1:5432",
     "", "MESH_EXPOSE", "expose", check_given},
    {SettingId::allow, "--allow", Arity::many, "SERVICE=WHO",
     "let an id, a MESH.TYPE or a MESH use an exposed service; nobody else may", "", "MESH_ALLOW", "allow",
     check_given},
    {SettingId::proxy_protocol, "--proxy-protocol", Arity::many, "SERVICE",
     "tell its server who calls, by PROXY protocol v2", "", "MESH_PROXY_PROTOCOL", "proxy_protocol", check_name},
    {SettingId::forward, "--forward", Arity::many, "ADDR=NAME",
     "listen here, and connect clients to a service: 15432=mesh1.db/pg", "", "MESH_FORWARD", "forward", check_given},
    {SettingId::dumbpipe, "--dumbpipe", Arity::none, "",
     "speak the protocol of dumbpipe, too: for --allow SERVICE=dumbpipe:ID and --forward ADDR=TICKET", "false",
     "MESH_DUMBPIPE", "dumbpipe", check_switch},
    {SettingId::keep, "--keep", Arity::many, "PATTERN",
     "copy the events of other nodes that match, and serve them: 'acme/**'", "", "MESH_KEEP", "keep",
     check_by<wire::check_pattern>},
    {SettingId::retention_size, "--retention-size", Arity::one, "SIZE",
     "of each tenant's events on this node; the oldest expire", "1GiB", "MESH_RETENTION_SIZE", "retention_size",
     check_by<parse_log_size>},
    {SettingId::retention_age, "--retention-age", Arity::one, "TIME",
     "events expire when this node has run for so long with them", "7d", "MESH_RETENTION_AGE", "retention_age",
     check_time<kRetentions>},
    {SettingId::quota, "--quota", Arity::many, "TENANT=SIZE",
     "refuse a tenant's new events beyond this size, in place of --retention-size", "", "MESH_QUOTA", "quota",
     check_by<parse_quota>},
    {SettingId::token, "--token", Arity::one, "TOKEN|FILE",
     "join a closed mesh, unless this node has done so; from grapevine invite", "", "MESH_TOKEN", "token", check_given},
    {SettingId::join_timeout, "--join-timeout", Arity::one, "TIME", "with a token: how long to wait for its issuer",
     "30s", "MESH_JOIN_TIMEOUT", "join_timeout", check_time<kJoinTimeouts>},
    {SettingId::ephemeral, "--ephemeral", Arity::none, "", "with a token: keep nothing, and be forgotten after leaving",
     "false", "MESH_EPHEMERAL", "ephemeral", check_switch},
}};

}  // namespace

const std::array<Setting, kSettingCount>& settings_table() {
    return kTable;
}

std::string SettingValue::text() const {
    std::string out;
    for (const std::string& item : items)
        out += (out.empty() ? "" : ",") + item;
    return out;
}

std::vector<Flag> node_flags(std::string_view fixed_type) {
    std::vector<Flag> flags;
    for (const Setting& setting : settings_table()) {
        if (fixed_type.empty() || setting.id != SettingId::type) {
            flags.push_back(
                {setting.name, setting.arity, setting.value, setting.help, setting.fallback, setting.variable});
        }
    }
    flags.push_back(kConfigFlag);
    return flags;
}

bool is_name(std::string_view text) {
    const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
    return !text.empty() && text.size() <= kNameMax && plain(text.front()) &&
           std::all_of(text.begin(), text.end(), [&](char c) { return plain(c) || c == '-'; });
}

std::filesystem::path default_config_file(const Environment& environment) {
    const auto base = directory_of(environment, "XDG_CONFIG_HOME", ".config");
    return base.empty() ? base : base / "grapevine" / "config.toml";
}

std::filesystem::path default_state_dir(const Environment& environment) {
    if (const char* given = environment("STATE_DIRECTORY"); given != nullptr && *given == '/') {
        const std::string_view all = given;  // systemd separates several by colons.
        return all.substr(0, all.find(':'));
    }
    const auto base = directory_of(environment, "XDG_STATE_HOME", ".local/state");
    return base.empty() ? base : base / "grapevine";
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
        settings.values_[static_cast<std::size_t>(setting.id)] =
            settings.find(setting, flags, environment, *file, preset);
    SettingValue& token = settings.values_[static_cast<std::size_t>(SettingId::token)];
    if (!token.items.empty()) settings.token_ = std::exchange(token.items.front(), "(secret)");
    std::filesystem::path data_dir = settings.at(SettingId::data_dir).text();
    const bool is_unnamed = settings.at(SettingId::mesh).items.empty() && !settings.is_on(SettingId::ephemeral);
    if (data_dir.empty() && is_unnamed && home == Home::default_node_dir) data_dir = default_node_dir(environment);
    if (const auto added = settings.add_kept(data_dir); !added) return tl::unexpected(added.error());
    if (const auto checked = settings.check(); !checked) return tl::unexpected(checked.error());
    settings.write_times();
    return settings;
}

// Normalises settings such as gossip_interval_ms to milliseconds, even if given as "2s".
void Settings::write_times() {
    for (const SettingId id :
         {SettingId::gossip_interval, SettingId::staleness, SettingId::clock_offset, SettingId::stream_outage}) {
        const auto in_ms = std::chrono::duration_cast<std::chrono::milliseconds>(time(id));
        values_[static_cast<std::size_t>(id)].items = {std::to_string(in_ms.count())};
    }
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
    if (setting.id == SettingId::type && !preset.type.empty()) return {{preset.type}, "program"};
    if (flags.has(setting.name)) {
        const bool is_switch = setting.arity == Arity::none;
        return {is_switch ? std::vector<std::string>{"true"} : flags.list(setting.name),
                "flag " + std::string(setting.name)};
    }
    const std::string variable(setting.variable);
    if (const char* text = environment(variable.c_str()); text != nullptr && *text != '\0') {
        const bool list = setting.arity == Arity::many;
        return {list ? split(text) : std::vector<std::string>{text}, "environment " + variable};
    }
    if (const auto found = file.find(setting.key); found != file.end())
        return {found->second.items, "file " + file_.string() + ":" + std::to_string(found->second.line)};
    const std::uint32_t budget = setting.id == SettingId::cpu_budget      ? preset.cpu_budget_millicores
                                 : setting.id == SettingId::memory_budget ? preset.memory_budget_kib
                                                                          : 0;
    if (budget != 0) return {{std::to_string(budget)}, "program"};
    return {split(setting.fallback), "default"};
}

base::Status Settings::check() const {
    for (const Setting& setting : settings_table()) {
        const SettingValue& value = at(setting.id);
        const std::size_t most = setting.arity == Arity::many ? kListMax : 1;
        if (value.items.size() > most) {
            return base::invalid(std::string(setting.name) + ": more than " + std::to_string(most) + " (from " +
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
    const auto [expose, allow, proxy_protocol, forward] = forwarding();
    if (const auto rules = io::parse_forward_rules({expose, allow, proxy_protocol, forward}); !rules)
        return base::invalid("--" + rules.error().message);
    return {};
}

ForwardingOptions Settings::forwarding() const {
    return {at(SettingId::expose).items, at(SettingId::allow).items, at(SettingId::proxy_protocol).items,
            at(SettingId::forward).items};
}

std::uint64_t Settings::number(SettingId id) const {
    const auto value = parse_number("", at(id).text(), 0, UINT64_MAX);
    return value.value_or(0);  // check() has refused everything else.
}

base::Duration Settings::time(SettingId id) const {
    const std::string text = at(id).text();
    const auto time = base::parse_duration("", without_sign(text), kUpToADay);  // The widest range.
    return time.value_or(base::Duration::zero()) * (text.starts_with('-') ? -1 : 1);
}

// Adds the setting's name and origin to an error about the file that it names.
base::Error Settings::blame(SettingId id, const base::Error& error) const {
    const Setting& setting = settings_table()[static_cast<std::size_t>(id)];
    return {error.code, std::string(setting.name) + ": " + error.message + " (from " + at(id).origin + ")"};
}

base::Status Settings::read_admission(NodeOptions& options) const {
    const std::vector<std::string>& authorities = at(SettingId::authority).items;
    if (authorities.size() > stack::kAuthoritiesMax) {
        return base::invalid("--authority: more than " + std::to_string(stack::kAuthoritiesMax) + " (from " +
                             at(SettingId::authority).origin + ")");
    }
    options.authority = authorities.empty() ? "" : authorities.front();
    options.second_authority = authorities.size() < 2 ? "" : authorities.back();
    for (const std::string& file : at(SettingId::ticket).items) {
        const auto ticket = io::read_ticket_file(file);
        if (!ticket) return tl::unexpected(blame(SettingId::ticket, ticket.error()));
        options.tickets.push_back(wire::admission_text(*ticket));
    }
    return {};
}

base::Result<NodeOptions> Settings::node_options() const {
    for (const SettingId id : {SettingId::mesh, SettingId::type}) {
        const Setting& setting = settings_table()[static_cast<std::size_t>(id)];
        if (at(id).items.empty() && token_.empty()) {
            return base::invalid(std::string(setting.name) + ": is required (or " + std::string(setting.variable) +
                                 ", or '" + std::string(setting.key) + "' in the configuration file)");
        }
    }
    const base::Duration interval = time(SettingId::gossip_interval);
    const base::Duration staleness = time(SettingId::staleness);
    if (staleness < kStalenessIntervals * interval) {
        return base::invalid("--staleness: " + base::written(staleness) + " is less than three gossip intervals of " +
                             base::written(interval));
    }
    using std::chrono::milliseconds;
    NodeOptions options;
    options.gossip_interval = std::chrono::duration_cast<milliseconds>(interval);
    options.staleness = std::chrono::duration_cast<milliseconds>(staleness);
    options.clock_offset = std::chrono::duration_cast<milliseconds>(time(SettingId::clock_offset));
    options.stream_outage = std::chrono::duration_cast<milliseconds>(time(SettingId::stream_outage));
    options.stream_memory_mib = static_cast<std::uint32_t>(number(SettingId::stream_memory));
    options.forwarding = forwarding();
    options.events.keep = at(SettingId::keep).items;
    options.events.retention_bytes = parse_log_size(at(SettingId::retention_size).text()).value_or(0);
    options.events.retention_age = std::chrono::duration_cast<std::chrono::seconds>(
        base::parse_duration("", at(SettingId::retention_age).text(), kRetentions)
            .value_or(options.events.retention_age));
    for (const std::string& item : at(SettingId::quota).items)
        if (const auto quota = parse_quota(item)) options.events.quotas[quota->first] = quota->second;
    options.mesh = at(SettingId::mesh).text();
    options.type = at(SettingId::type).text();
    options.seeds = at(SettingId::seeds).items;
    options.dns_origin = at(SettingId::dns_origin).text();
    options.dht_bootstrap = at(SettingId::dht_bootstrap).items;
    options.pkarr = at(SettingId::pkarr).text();
    options.mdns = is_on(SettingId::mdns);
    options.fabric = at(SettingId::fabric).text();
    options.fabric_seeds = at(SettingId::fabric_seeds).items;
    options.bind = at(SettingId::bind).origin == "default" ? std::vector<std::string>{} : at(SettingId::bind).items;
    options.advertise = at(SettingId::advertise).items;
    options.relays = at(SettingId::relays).items;
    options.relay_ca = at(SettingId::relay_ca).text();
    options.serve_relay = is_on(SettingId::serve_relay);
    options.allow_faults = is_on(SettingId::allow_faults);
    options.ephemeral = is_on(SettingId::ephemeral);
    options.join_timeout = std::chrono::duration_cast<milliseconds>(
        base::parse_duration("", at(SettingId::join_timeout).text(), kJoinTimeouts).value_or(options.join_timeout));
    options.dumbpipe = is_on(SettingId::dumbpipe);
    options.data_dir = at(SettingId::data_dir).text();
    options.cpu_budget_millicores = static_cast<std::uint32_t>(number(SettingId::cpu_budget));
    options.memory_budget_kib = static_cast<std::uint32_t>(number(SettingId::memory_budget));
    if (const auto read = read_admission(options); !read) return tl::unexpected(read.error());
    return options;
}

}  // namespace grapevine::cli

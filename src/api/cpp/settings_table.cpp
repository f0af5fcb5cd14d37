// The settings that belong to no service, and the table of all settings.

#include "api/cpp/convert.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "host/discovery/pkarr_finder.hpp"
#include "host/stack/modules.hpp"
#include "net/wire/dns.hpp"
#include "net/wire/dns_addr.hpp"
#include "telemetry/filter.hpp"

namespace grapevine::cli {

namespace {

constexpr std::uint64_t kMemoryBudgetMax = std::uint64_t{UINT32_MAX} << 10U;
// The environment variables of these intervals end with _MS, so a number without a unit means milliseconds.
constexpr base::DurationRange kIntervals{std::chrono::milliseconds(50), std::chrono::hours(1),
                                         std::chrono::milliseconds(1)};

constexpr base::DurationRange kStalenesses{std::chrono::milliseconds(50), std::chrono::hours(24),
                                           std::chrono::milliseconds(1)};

constexpr base::DurationRange kUpToADay{std::chrono::milliseconds(0), std::chrono::hours(24),
                                        std::chrono::milliseconds(1)};

constexpr std::uint64_t kMillicoresMax = 1'024'000;

base::Status check_offset(const Setting& setting, const std::string& text) {
    return services::check_time<kUpToADay>(setting, text.substr(text.starts_with('-') ? 1 : 0));
}

base::Status check_advertised(const Setting& setting, const std::string& text) {
    return wire::DnsAddr::parse(text) ? base::Status() : setting.blame(parse_advertised(text));
}

std::vector<Setting> identity_settings() {
    using enum Setting::Arity;
    return {{"mesh", "--mesh", "MESH_ID", one, "NAME", "the mesh to belong to; required", services::check_name},
            {"type", "--type", "MESH_NODE_TYPE", one, "NAME", "the node's type, for example broker; required",
             services::check_name},
            {"seeds", "--seed", "MESH_SEED_NODES", many, "TICKET",
             "a node to join through, as ticket, ID@IP:PORT or ID@HOST:PORT", services::check_by<parse_seed>},
            {"data_dir", "--data-dir", "MESH_DATA_DIR", one, "DIR",
             "identity, lock and control socket (default: the first free one under grapevine/MESH in $XDG_STATE_HOME "
             "or %LOCALAPPDATA%)",
             services::check_given},
            {"group_access", "--group-access", "MESH_GROUP_ACCESS", none, "",
             "let the users in the data directory's group use and control this node", services::check_switch, "false"}};
}

std::vector<Setting> network_settings() {
    using enum Setting::Arity;
    return {
        {"bind", "--bind", "MESH_BIND_ADDR", many, "ADDR", "IP:PORT or [IP6]:PORT to listen at; port 0 chooses one",
         services::check_by<wire::parse_bind>, "0.0.0.0:0,[::]:0"},
        {"advertise", "--advertise", "MESH_ADVERTISE", many, "ADDR",
         "tell others this address, IP or IP:PORT, in place of this machine's own; or a DNS name that members follow",
         check_advertised},
        {"relays", "--relay", "MESH_RELAY_URLS", many, "URL",
         "a relay through which others reach this node if there is no direct path",
         services::check_by<wire::RelayUrl::parse>},
        {"relay_ca", "--relay-ca", "MESH_RELAY_CA", one, "FILE",
         "trust relays that these authorities certify (PEM), in place of the system's authorities",
         services::check_given},
        {"serve_relay", "--serve-relay", "MESH_SERVE_RELAY", none, "",
         "be a relay for others, over TCP at the same port; for a node that everybody can reach",
         services::check_switch, "false"}};
}

std::vector<Setting> discovery_settings() {
    using enum Setting::Arity;
    return {
        {"mdns", "--mdns", "MESH_MDNS_ENABLE", one, "true|false",
         "find nodes of the mesh on the local network, without a seed", services::check_switch, "false"},
        {"dns_origin", "--dns-origin", "MESH_DNS_ORIGIN", one, "NAME",
         "look up seeds given by id in this DNS zone, as in dns.iroh.link", services::check_by<wire::DnsName::parse>},
        {"pkarr", "--pkarr", "MESH_PKARR", one, "URL",
         "publish this node at this pkarr server, and look up seeds given by id",
         services::check_by<host::parse_http_url>},
        {"dht_bootstrap", "--dht-bootstrap", "MESH_DHT_BOOTSTRAP", many, "HOST:PORT",
         "publish this node in the BitTorrent DHT, through this bootstrap node, and look up seeds given by id",
         services::check_by<parse_host_port>}};
}

std::vector<Setting> tuning_settings() {
    using enum Setting::Arity;
    return {{"log", "--log", "MESH_LOG", one, "FILTER",
             "what to log and trace: a level and exceptions, as in info,gossip=debug",
             services::check_by<telemetry::Filter::parse>, "info"},
            {"log_format", "--log-format", "MESH_LOG_FORMAT", one, "human|json", "the format of the log on stderr",
             services::check_choice, "human"},
            {"gossip_interval_ms", "--gossip-interval", "MESH_GOSSIP_INTERVAL_MS", one, "TIME",
             "the least time between two digests of this node", services::check_time<kIntervals>, "2s"},
            {"staleness_ms", "--staleness", "MESH_STALENESS_MS", one, "TIME",
             "drop a member that is unreachable for this long; at least three gossip intervals",
             services::check_time<kStalenesses>, "30s"},
            {"cpu_budget_millicores", "--cpu-budget", "MESH_CPU_BUDGET", one, "MILLICORES",
             "the CPU budget that this node announces; 0 for none", services::check_number<0, kMillicoresMax>, "0"},
            {"memory_budget", "--memory-budget", "MESH_MEMORY_BUDGET", one, "SIZE",
             "the memory budget that this node announces", services::check_size<1024, kMemoryBudgetMax>},
            {"clock_offset_ms", "--clock-offset", "MESH_CLOCK_OFFSET_MS", one, "TIME",
             "for tests: shift the wall clock by this much: -5s", check_offset, "0"},
            {"allow_faults", "--allow-faults", "MESH_ALLOW_FAULTS", none, "",
             "for tests: let local programs inject faults into this node, as lost packets or a full disk",
             services::check_switch, "false"}};
}

}  // namespace

std::vector<SettingGroup> setting_groups() {
    std::vector<SettingGroup> groups{{"Identity and joining", identity_settings()},
                                     {"Addresses and relays", network_settings()},
                                     {"Finding nodes without their addresses", discovery_settings()},
                                     {"Logs, tuning and tests", tuning_settings()}};
    for (const services::Module& module : stack::modules())
        groups.insert(groups.end() - 1, {module.title, module.settings});
    return groups;
}

std::vector<Setting> settings_table() {
    std::vector<Setting> all;
    for (const SettingGroup& group : setting_groups())
        all.insert(all.end(), group.settings.begin(), group.settings.end());
    return all;
}

}  // namespace grapevine::cli

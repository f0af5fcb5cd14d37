#include "api/cpp/node_main_settings.hpp"

#include <map>

#include <gtest/gtest.h>

#include "api/toolkit/flags_testing.hpp"

#include <set>
#include "api/toolkit/file.hpp"
#include "platform/files/places.hpp"

namespace grapevine::cli {
namespace {

using Variables = std::map<std::string, std::string>;

Environment environment_of(const Variables& variables) {
    return [&variables](const char* name) -> const char* {
        const auto found = variables.find(name);
        return found == variables.end() ? nullptr : found->second.c_str();
    };
}

base::Result<Settings> load(const std::vector<std::string>& words, const Variables& variables = {},
                            const NodePreset& preset = {}) {
    const auto parsed = parse_flags(node_flags(preset.type), 0, words);
    if (!parsed) return tl::unexpected(parsed.error());
    return Settings::load(*parsed, environment_of(variables), preset);
}

std::string error_of(const base::Result<Settings>& settings) {
    return settings ? std::string("no error") : settings.error().message;
}

TEST(Settings, NoTwoShareAName) {
    std::set<std::string_view> names;
    for (const Setting& setting : settings_table())
        for (const std::string_view name : {setting.key, setting.flag, setting.variable})
            EXPECT_TRUE(names.insert(name).second) << name;
}

TEST(Settings, FlagWinsOverEnvironmentWinsOverDefault) {
    const Variables variables{{"MESH_ID", "env"}, {"MESH_GOSSIP_INTERVAL_MS", "500"}, {"MESH_LOG", ""}};
    const auto settings = load({"--mesh", "flag"}, variables);
    ASSERT_TRUE(settings.has_value()) << error_of(settings);
    EXPECT_EQ(settings->at("mesh").text(), "flag");
    EXPECT_EQ(settings->at("mesh").origin, "flag --mesh");
    EXPECT_EQ(settings->at("gossip_interval_ms").origin, "environment MESH_GOSSIP_INTERVAL_MS");
    EXPECT_EQ(settings->at("log").text(), "info");
    EXPECT_EQ(settings->at("log").origin, "default");
}

TEST(Settings, FaultsAreAllowedOnlyWhereThatIsSaid) {
    const std::vector<std::string> words{"--mesh", "m", "--type", "t"};
    EXPECT_FALSE(load(words)->node_options()->allow_faults);
    EXPECT_TRUE(load(words, {{"MESH_ALLOW_FAULTS", "true"}})->node_options()->allow_faults);
    EXPECT_FALSE(load(words, {{"MESH_ALLOW_FAULTS", "yes"}}));
    EXPECT_TRUE(load({"--mesh", "m", "--type", "t", "--allow-faults"})->node_options()->allow_faults);
}

TEST(Settings, AnAdvertisedAddressIsOneAtWhichSomebodyCanBeReached) {
    const std::vector<std::string> base{"--mesh", "m", "--type", "t", "--advertise"};
    const auto with = [&](const std::string& address) {
        auto words = base;
        words.push_back(address);
        return load(words);
    };
    for (const char* good :
         {"203.0.113.5", "203.0.113.5:4000", "2001:db8::5", "[2001:db8::5]:4000", "example.org:4000"}) {
        const auto settings = with(good);
        ASSERT_TRUE(settings) << settings.error().message;
        EXPECT_EQ(settings->node_options()->advertise, (std::vector<std::string>{good}));
    }
    EXPECT_EQ(error_of(with("example.org/")),
              "--advertise: address 'example.org/': must be a DNS name, an IP address, IPV4:PORT or [IPV6]:PORT");
    const std::pair<const char*, const char*> bad[] = {
        {"10.0.0.1:0", "port 0"}, {"10.0.0.1:70000", "must be"},   {"0.0.0.0:4000", "wildcard"},
        {"::", "wildcard"},       {"224.0.0.1:4000", "multicast"}, {"ff02::1", "multicast"},
        {"[::1]", "must be"}};
    for (const auto& [address, word] : bad)
        EXPECT_NE(error_of(with(address)).find(word), std::string::npos) << error_of(with(address));
}

TEST(Settings, ASeedMayBeTheNameOfAHostOrAnIdAlone) {
    const std::string id(64, 'a');
    for (const std::string& good : {id + "@seed.example:7421", id + "@10.0.0.1:7421", id + "@[::1]:7421", id})
        EXPECT_EQ(error_of(load({"--mesh=m", "--type=t", "--seed", good})), "no error") << good;
    for (const std::string& bad : {id + "@seed.example", id + "@seed.example:0", id + "@se ed.example:1", id + "@:1",
                                   std::string("a@seed.example:1"), id + "@seed.example:70000"})
        EXPECT_TRUE(error_of(load({"--mesh=m", "--type=t", "--seed", bad})).starts_with("--seed: ")) << bad;
    EXPECT_FALSE(load({"--fabric-seed", id}));
    EXPECT_TRUE(load({"--dht-bootstrap", "router.example:6881", "--dht-bootstrap", "10.0.0.1:6881"}));
    EXPECT_FALSE(load({"--dht-bootstrap", "router.example"}));
    EXPECT_FALSE(load({"--pkarr", "dns.example"}));
}

TEST(Settings, OptionsCarryTheValues) {
    const auto settings = load({"--mesh", "m", "--type", "t", "--bind", "127.0.0.1:0", "--bind=[::1]:9"},
                               {{"MESH_STALENESS_MS", "9000"}, {"MESH_CPU_BUDGET", "250"}});
    ASSERT_TRUE(settings.has_value()) << error_of(settings);
    const auto options = settings->node_options();
    ASSERT_TRUE(options.has_value());
    EXPECT_EQ(options->mesh, "m");
    EXPECT_EQ(options->bind, (std::vector<std::string>{"127.0.0.1:0", "[::1]:9"}));
    EXPECT_EQ(options->staleness, std::chrono::milliseconds(9000));
    EXPECT_EQ(options->cpu_budget_millicores, 250U);
    EXPECT_TRUE(options->data_dir.empty());
}

TEST(Settings, APresetFixesTheTypeAndGivesBudgets) {
    const NodePreset preset{.type = "broker", .cpu_budget_millicores = 500, .memory_budget_kib = 1024};
    const auto settings = load({"--mesh", "m", "--memory-budget", "7KiB"}, {{"MESH_NODE_TYPE", "other"}}, preset);
    ASSERT_TRUE(settings.has_value()) << error_of(settings);
    const auto options = settings->node_options();
    ASSERT_TRUE(options.has_value());
    EXPECT_EQ(options->type, "broker");
    EXPECT_EQ(options->cpu_budget_millicores, 500U);
    EXPECT_EQ(options->memory_budget_kib, 7U);
    EXPECT_EQ(error_of(load({"--type", "x"}, {}, preset)), "--type: unknown option");
}

TEST(Settings, TimesHaveUnitsAndANumberAloneIsInMilliseconds) {
    const auto settings =
        load({"--mesh=m", "--type=t", "--gossip-interval=1.5s", "--clock-offset=-1h"}, {{"MESH_STALENESS_MS", "1m"}});
    ASSERT_TRUE(settings.has_value()) << error_of(settings);
    const auto options = settings->node_options();
    ASSERT_TRUE(options.has_value());
    EXPECT_EQ(options->gossip_interval, std::chrono::milliseconds(1500));
    EXPECT_EQ(options->staleness, std::chrono::minutes(1));
    EXPECT_EQ(options->clock_offset, -std::chrono::hours(1));
}

TEST(Settings, StalenessIsAtLeastThreeIntervals) {
    const auto settings = load({"--mesh=m", "--type=t", "--gossip-interval=1000", "--staleness=2999"});
    ASSERT_TRUE(settings.has_value());
    EXPECT_EQ(settings->node_options().error().message,
              "--staleness: 2999ms is less than three gossip intervals of 1s");
}

TEST(Settings, MeshAndTypeAreRequired) {
    EXPECT_EQ(load({"--type=t"})->node_options().error().message,
              "--mesh: is required (or MESH_ID, or 'mesh' in the configuration file)");
    EXPECT_EQ(load({"--mesh=m"})->node_options().error().message,
              "--type: is required (or MESH_NODE_TYPE, or 'type' in the configuration file)");
}

struct BadValue {
    std::vector<std::string> words;
    Variables variables;
    std::string begins;
};

class BadSettings : public testing::TestWithParam<BadValue> {};

TEST_P(BadSettings, NameTheOffenderAndTheRule) {
    const std::string message = error_of(load(GetParam().words, GetParam().variables));
    EXPECT_TRUE(message.starts_with(GetParam().begins)) << message;
}

INSTANTIATE_TEST_SUITE_P(
    Table, BadSettings,
    testing::Values(
        BadValue{{"--mesh", "Mesh"}, {}, "--mesh: 'Mesh' is not a name: at most 63 of a-z, 0-9 and '-'"},
        BadValue{{"--mesh", ""}, {}, "--mesh: '' is not a name"},
        BadValue{{"--mesh", "-a"}, {}, "--mesh: '-a' is not a name"},
        BadValue{{"--mesh", std::string(64, 'a')}, {}, "--mesh: 'aaa"},
        BadValue{{"--bind", "127.0.0.1"}, {}, "--bind: "}, BadValue{{"--bind", "localhost:1"}, {}, "--bind: "},
        BadValue{{"--bind", "239.1.2.3:4000"}, {}, "--bind: address '239.1.2.3:4000': is a multicast"},
        BadValue{{"--bind", "[ff02::1]:4000"}, {}, "--bind: address '[ff02::1]:4000': is a multicast"},
        BadValue{{"--seed", "endpointzz"}, {}, "--seed: "}, BadValue{{"--seed", "abc@127.0.0.1:1"}, {}, "--seed: "},
        BadValue{{"--data-dir", ""}, {}, "--data-dir: must not be empty"},
        BadValue{{"--authority", "abc"}, {}, "--authority: "},
        BadValue{{"--ticket", ""}, {}, "--ticket: must not be empty"},
        BadValue{{}, {{"MESH_AUTHORITY", "abc"}}, "--authority: "},
        BadValue{
            {"--log", "loud"}, {}, "--log: 'loud': unknown level; the levels are off, error, warn, info, debug, trace"},
        BadValue{
            {"--log", "info,gosip=debug"}, {}, "--log: 'gosip': unknown target; the targets are node, peer, gossip"},
        BadValue{{}, {{"MESH_LOG", "debug,"}}, "--log: '': unknown level"},
        BadValue{{"--log-format", "xml"}, {}, "--log-format: 'xml' is none of human|json"},
        BadValue{{"--mdns", "yes"}, {}, "--mdns: 'yes' is none of true|false"},
        BadValue{{}, {{"MESH_MDNS_ENABLE", "on"}}, "--mdns: 'on' is none of true|false"},
        BadValue{{},
                 {{"MESH_STALENESS_MS", "soon"}},
                 "--staleness: 'soon' is not a time from 50ms to 1d: a number with us, ms, s, m, h, d or w (without: "
                 "milliseconds) (from environment MESH_STALENESS_MS)"},
        BadValue{{"--config", "/nonexistent/c.toml"}, {}, "/nonexistent/c.toml: No such file"}));

TEST(Settings, FilesThatSettingsNameAreReadAndBlamed) {
    const auto error = [](const std::vector<std::string>& words, const Variables& variables = {}) {
        return load(words, variables)->node_options().error();
    };
    const std::vector<std::string> base{"--mesh=m", "--type=t"};
    auto words = base;
    words.insert(words.end(), {"--ticket", "/nonexistent/t"});
    EXPECT_EQ(error(words).code, base::ErrorCode::not_found);
    EXPECT_TRUE(error(words).message.starts_with("--ticket: ticket file '/nonexistent/t': ")) << error(words).message;
}

TEST(Settings, TheLogIsALevelOrAFilter) {
    for (const char* text : {"off", "trace", "info,gossip=debug", "sync=off,warn"})
        EXPECT_EQ(load({"--log", text})->at("log").text(), text);
    EXPECT_EQ(load({}, {{"MESH_LOG", "info,gossip=debug"}})->at("log").text(), "info,gossip=debug");
    EXPECT_EQ(load({}, {{"MESH_LOG_FORMAT", "json"}})->at("log_format").text(), "json");
}

TEST(Settings, ManySeedsAreRefused) {
    std::string seeds;
    for (int i = 0; i < 65; ++i)
        seeds += "a,";
    EXPECT_EQ(error_of(load({}, {{"MESH_SEED_NODES", seeds}})),
              "--seed: more than 64 (from environment MESH_SEED_NODES)");
}

TEST(Settings, UnknownVariablesAreListed) {
    std::string good = "MESH_ID=a";
    std::string bad = "MESH_IDD=a";
    std::string other = "PATH=/bin";
    char* environment[] = {good.data(), bad.data(), other.data(), nullptr};
    EXPECT_EQ(unknown_variables(environment), (std::vector<std::string>{"MESH_IDD"}));
}

TEST(Settings, TheFileIsInTheFolderForConfiguration) {
    const std::string folder = std::filesystem::current_path().string();
    const Variables given{{"XDG_CONFIG_HOME", folder}, {"APPDATA", folder}};
    EXPECT_EQ(default_config_file(environment_of(given)), std::filesystem::path(folder) / "grapevine" / "config.toml");
}

constexpr std::string_view kKeys[] = {"mesh", "seeds", "staleness_ms", "mdns"};

TEST(ConfigFile, GivesValuesWithTheirLines) {
    const auto values =
        parse_config("mesh = \"m\"\n\nseeds = [\"a\", \"b\"]\nstaleness_ms = 9000\nmdns = false\n", "f", kKeys);
    ASSERT_TRUE(values.has_value());
    EXPECT_EQ(values->at("mesh").items, (std::vector<std::string>{"m"}));
    EXPECT_EQ(values->at("seeds").line, 3U);
    EXPECT_EQ(values->at("seeds").items, (std::vector<std::string>{"a", "b"}));
    EXPECT_EQ(values->at("staleness_ms").items, (std::vector<std::string>{"9000"}));
    EXPECT_EQ(values->at("mdns").items, (std::vector<std::string>{"false"}));
}

TEST(ConfigFile, ErrorsNameFileLineAndKey) {
    EXPECT_EQ(parse_config("mesh = \"m\"\nmehs = 1\n", "f", kKeys).error().message,
              "f:2: mehs: unknown key; did you mean mesh?");
    EXPECT_EQ(parse_config("[table]\n", "f", kKeys).error().message, "f:1: table: unknown key");
    // The parser would abort here, or worse, if what it takes for granted were not checked.
    for (const std::string_view header : {std::string_view("[[\n"), std::string_view("[=]\n"), std::string_view("[!")})
        EXPECT_FALSE(parse_config(header, "f", kKeys)) << header;
    EXPECT_TRUE(parse_config("mesh = 1.5\n", "f", kKeys).error().message.starts_with("f:1: mesh: must be"));
    EXPECT_EQ(parse_config("seeds = [1]\n", "f", kKeys).error().message,
              "f:1: seeds: every item of the array must be a string");
    EXPECT_TRUE(parse_config("mesh = \n", "f", kKeys).error().message.starts_with("f:1: "));
    std::string deep = "mesh = \"m\"\na";
    while (deep.size() < kConfigFileBytesMax - 8)
        deep += ".a";
    EXPECT_EQ(parse_config(deep + " = 1\n", "f", kKeys).error().message, "f:2: a line of more than 16384 bytes");
    deep.resize(kConfigLineBytesMax);
    EXPECT_EQ(parse_config(deep + "a = 1\n", "f", kKeys).error().message, "f:2: a: unknown key");
}

}  // namespace
}  // namespace grapevine::cli

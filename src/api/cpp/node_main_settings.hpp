#pragma once

// The table of a node's settings. Each has a flag, an environment variable, a key in the configuration file, a default
// and a rule. The first of these four sources that has a value wins; lists are not merged.
//
// - `grapevine init` and `join` keep their settings in the data directory, in the format of the configuration file.
//   These come last before the defaults. A node that is given neither a mesh nor a data directory looks for them in
//   default_node_dir().
// - An unknown key in the file is an error that names the file, the line and the key.
// - An unknown MESH_* variable is only a warning, because other programs share the environment.
// - An empty variable counts as unset.

#include <array>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <grapevine/node.hpp>

#include "api/toolkit/file.hpp"
#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "platform/files/places.hpp"
#include "services/common/setting.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

using services::Setting;

struct SettingGroup {
    std::string_view title;
    std::vector<Setting> settings;
};
// In the order of the help.
std::vector<SettingGroup> setting_groups();
std::vector<Setting> settings_table();

struct SettingValue {
    std::vector<std::string> items;
    std::string origin;  // "flag --mesh", "environment MESH_ID", "file <path>:<line>", "default", "program"
    [[nodiscard]] std::string text() const;  // Items joined by commas.
};

inline constexpr const char* kKeptSettingsFile = "settings.toml";

using io::Environment;

// Holds every setting's validated value and its origin. The node's options are derived from it.
class Settings {
public:
    // load() ignores the type's flag, variable and key if the preset has a type, and takes the preset's budgets as
    // defaults. `home` chooses the data directory of a non-ephemeral node that names neither a mesh nor a directory.
    enum class Home : std::uint8_t { default_node_dir, none };
    static base::Result<Settings> load(const Parsed& flags, const Environment& environment, const NodePreset& preset,
                                       Home home = Home::default_node_dir);

    [[nodiscard]] const SettingValue& at(std::string_view key) const { return values_.at(key); }
    [[nodiscard]] bool is_on(std::string_view key) const { return at(key).text() == "true" || at(key).text() == "1"; }
    // The configuration file that was read, empty if there is none.
    [[nodiscard]] const std::filesystem::path& file() const { return file_; }
    // Builds the node's options, reading any files that the settings name. Fails if the mesh or type is missing, if
    // staleness is under three gossip intervals, or if a file is unreadable or is not a valid ticket or list.
    [[nodiscard]] base::Result<NodeOptions> node_options() const;
    // Like node_options(), but mesh and type may be missing.
    [[nodiscard]] base::Result<NodeOptions> unnamed_options() const;
    [[nodiscard]] ForwardingOptions forwarding() const;
    // Returns the token, reading its file if necessary, or an empty string if there is none. Errors never quote the
    // token. It is not part of node_options(), because a pipe can be read only once.
    [[nodiscard]] base::Result<std::string> token() const;
    // The text that `init` and `join` save: values from flags, variables and earlier saves. Never includes the token.
    [[nodiscard]] std::string kept_text() const;
    // For display: replaces the forwarding rules and the type by those with which the node of the data directory
    // starts.
    void add_saved_state();

private:
    base::Result<FileValues> read_file(const Parsed& flags, const Environment& environment);
    // Returns the value from the first source that sets it.
    [[nodiscard]] SettingValue find(const Setting& setting, const Parsed& flags, const Environment& environment,
                                    const FileValues& file, const NodePreset& preset) const;
    base::Status add_kept(const std::filesystem::path& data_dir);
    base::Status check() const;
    [[nodiscard]] std::uint64_t number(std::string_view key) const;
    [[nodiscard]] std::uint64_t size(std::string_view key) const {
        return base::parse_size("", at(key).text()).value_or(0);
    }
    [[nodiscard]] base::Duration time(std::string_view key) const;
    base::Status read_admission(NodeOptions& options) const;

    std::map<std::string_view, SettingValue> values_;  // By key.
    std::filesystem::path file_;
    std::string token_;  // values_ holds only a placeholder for the token, so that it is never displayed.
};

// The flags of the table, and --config FILE; without --type if the type is fixed.
std::vector<Flag> node_flags(std::string_view fixed_type);

// Names of MESH_* variables in `environment` ("NAME=value") that no setting has.
std::vector<std::string> unknown_variables(char** environment);

// Returns $XDG_CONFIG_HOME/grapevine/config.toml, by default under ~/.config. Empty if there is no home directory.
std::filesystem::path default_config_file(const Environment& environment);
// The data directory of `init` and `join`: "default" in io::state_dir(), or for root the host's.
std::filesystem::path default_node_dir(const Environment& environment);

}  // namespace cli
}  // namespace grapevine

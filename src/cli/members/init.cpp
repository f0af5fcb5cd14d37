// `grapevine init` and `join`: make this host's node of a closed mesh, and run it.

#include <cstdlib>
#include <filesystem>

#include "api/cpp/joining.hpp"
#include "api/cpp/node_main.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "cli/command.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/node_types/presets.hpp"
#include "host/files/data_dir.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "platform/files/files.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kFirstType = "hub";
constexpr std::string_view kKeptDetails =
    " The options are kept in settings.toml of the data directory, which by default is "
    "$XDG_STATE_HOME/grapevine/default, and for root /var/lib/grapevine/default. Afterwards `grapevine node` is "
    "enough, "
    "or for root `systemctl enable --now grapevine@default`.";

std::vector<cli::Flag> node_flags_without(std::initializer_list<std::string_view> names) {
    std::vector<cli::Flag> flags = cli::node_flags("");
    std::erase_if(flags, [&](const cli::Flag& flag) { return std::ranges::count(names, flag.name) > 0; });
    for (cli::Flag& flag : flags) {
        if (flag.name == "--type") flag.help = "the node's type, for example broker (default: hub)";
        if (flag.name == "--data-dir") flag.help = "identity, ticket and settings of the node (default: see above)";
    }
    return flags;
}

// Writes the authority file last, so its presence means that setup is complete.
base::Status make_first_node(const fs::path& data_dir, const fs::path& authority_file, const host::Authority& authority,
                             const std::string& type, wire::IssuerCertificate limits) {
    const auto locked = host::DataDir::open(data_dir);
    const auto key = locked ? locked->load_or_mint_key() : tl::unexpected(locked.error());
    if (!key) return tl::unexpected(key.error());
    limits.mesh = authority.mesh;
    limits.issuer = key->id();
    const auto certificate = wire::sign_certificate(authority.key, std::move(limits));
    if (!certificate) return tl::unexpected(certificate.error());
    host::DirectoryFiles files(data_dir);
    if (auto done = stack::save_first_issuer(files, *key, *certificate, type, wall_now()); !done) return done;
    if (auto done = io::make_folder_of("authority file", authority_file); !done) return done;
    return host::create_authority_file(authority_file, authority);
}

void say_what_is_next(const Node& node, const fs::path& authority_file) {
    cli::complain(
        node.name() +
        " is the first node of a closed mesh, and its issuer; 'grapevine invite' prints a token for the next");
    cli::complain("put away '" + authority_file.string() +
                  "': move it to a safe place off this host. It is needed only to make, prolong or remove an issuer");
}

int run_init(const cli::Parsed& given) {
    const auto environment = [](const char* name) -> const char* { return std::getenv(name); };
    const host::Authority authority{given.positionals[0], base::SecretKey::generate()};
    if (const auto name = wire::parse_name("MESH", authority.mesh); !name) return cli::fail_with(name.error());
    cli::Parsed parsed = given;
    parsed.values["--mesh"] = {authority.mesh};
    parsed.values["--authority"] = {authority.key.id().hex()};
    const auto settings = cli::Settings::load(parsed, environment, {});
    const auto limits = certificate_of(parsed, "--issuer-for");
    if (!settings || !limits) return cli::fail_with(settings ? limits.error() : settings.error());
    const auto is_default = [&](std::string_view key) { return settings->at(key).origin == "default"; };
    const fs::path data_dir =
        is_default("data_dir") ? cli::default_node_dir(environment) : fs::path(settings->at("data_dir").text());
    if (data_dir.empty()) return cli::fail_usage("--data-dir: is required where HOME is not set");
    if (is_inhabited(data_dir) || host::data_dir_holder(data_dir)) return cli::fail_with(is_data_dir_in_use(data_dir));
    const std::string type = is_default("type") ? std::string(kFirstType) : settings->at("type").text();
    parsed.values["--data-dir"] = {data_dir.string()};
    parsed.values["--type"] = {type};
    if (is_default("relays") && is_default("serve_relay")) parsed.values["--serve-relay"];
    if (is_default("keep") && !parsed.has("--no-keep")) parsed.values["--keep"] = {"**"};
    const fs::path authority_file =
        parsed.text("--authority-file", (data_dir / (authority.mesh + ".authority")).string());
    DataDirDraft draft(data_dir);
    if (const auto made = make_first_node(data_dir, authority_file, authority, type, *limits); !made) {
        if (made.error().code == base::ErrorCode::busy) draft.keep();  // Another process uses the directory.
        return cli::fail_with(made.error());
    }
    bool has_started = false;
    NodePreset preset;
    preset.on_start = [&](Node& node) {
        has_started = true;
        draft.keep();
        say_what_is_next(node, authority_file);
        return serve_echo(node);
    };
    const int code = cli::run_and_keep(preset, parsed);
    if (std::error_code ignored; !has_started) fs::remove(authority_file, ignored);
    return code;
}

int run_join_command(cli::Parsed parsed) {
    if (!parsed.positionals.empty()) parsed.values["--token"] = parsed.positionals;
    NodePreset preset;
    preset.on_start = serve_echo;
    return cli::run_join(preset, parsed);
}

}  // namespace

Command init_command() {
    std::vector<cli::Flag> flags = certificate_flags();
    flags.push_back({"--issuer-for", cli::Arity::one, "TIME", "how long this node may admit others", kCertificateLife});
    flags.push_back({"--no-keep", cli::Arity::none, "", "keep no events of other nodes"});
    flags.push_back({"--authority-file", cli::Arity::one, "FILE",
                     "write the authority's secret here (default: MESH.authority in the data directory)"});
    return {.name = "init",
            .arguments = {"MESH", 1, 1},
            .summary = "make a closed mesh, and run its first node",
            .details =
                "Makes the mesh's authority, and a node that may admit others. Unless --relay names another relay, the "
                "node serves one, so "
                "choose a host that the others can reach. Unless --keep or --no-keep says otherwise, it keeps the "
                "events of all nodes." +
                std::string(kKeptDetails),
            .codes = "0 stopped on request, 1 failed or the data directory has a node, 2 usage, 5 denied",
            .flags = joined_flags(std::move(flags), node_flags_without({"--mesh", "--authority", "--token",
                                                                        "--join-timeout", "--ephemeral", "--seed"})),
            .run = run_init};
}

Command join_command() {
    return {
        .name = "join",
        .arguments = {"[TOKEN|FILE]", 0, 1},
        .summary = "join a closed mesh with a token, and run the node",
        .details =
            "The token is from `grapevine invite`: its text, a file with it, '-' for stdin, or MESH_TOKEN. It "
            "determines the mesh and the type. "
            "The same command again starts the same node." +
            std::string(kKeptDetails),
        .codes = "0 stopped on request, 1 failed or the data directory has another node, 2 usage, 4 no such file, " +
                 std::string(cli::kTokenCodes),
        .flags = node_flags_without({"--mesh", "--type", "--authority", "--token"}),
        .run = run_join_command};
}

}  // namespace grapevine::apps

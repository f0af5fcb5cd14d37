// `grapevine init`, `join` and `restore` make this host's node of a closed mesh, and run it. `backup` saves it.

#include <cstdlib>
#include <filesystem>
#include <optional>

#include "api/cpp/joining.hpp"
#include "api/cpp/node_main.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "cli/command.hpp"
#include "cli/members/host_service.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/node_types/presets.hpp"
#include "cli/shared/query.hpp"
#include "host/files/authority_file.hpp"
#include "host/files/backup_file.hpp"
#include "host/files/data_dir.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "kernel/wire/mesh.hpp"
#include "platform/files/files.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/admission/host_names.hpp"
#include "services/admission/store.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kFirstType = "hub";
constexpr std::string_view kKeptDetails =
    " The options are kept in settings.toml of the data directory, which by default is "
    "grapevine/default in $XDG_STATE_HOME or %LOCALAPPDATA%. For root or an administrator it is in /var/lib or "
    "%ProgramData%, and on a host with the service, the command enables and starts that, and returns. Otherwise it "
    "keeps running, and `grapevine node` starts the same node again.";

std::vector<cli::Flag> node_flags_without(std::initializer_list<std::string_view> names) {
    std::vector<cli::Flag> flags = cli::node_flags("");
    std::erase_if(flags, [&](const cli::Flag& flag) { return std::ranges::count(names, flag.name) > 0; });
    for (cli::Flag& flag : flags) {
        if (flag.name == "--mesh") flag.help = "the node's mesh (default: as in the backup)";
        if (flag.name == "--type") flag.help = "the node's type (default: as in the backup, or hub for a new one)";
        if (flag.name == "--data-dir") flag.help = "identity, ticket and settings of the node (default: see above)";
    }
    flags.insert(flags.begin(), kForegroundFlag);
    return flags;
}

const char* variable_of(const char* name) {
    return io::variable(name);
}

// The data directory that the options name, or else the default one.
base::Result<fs::path> data_dir_of(const cli::Parsed& parsed) {
    const auto settings = cli::Settings::load(parsed, variable_of, {}, cli::Settings::Home::none);
    if (!settings) return tl::unexpected(settings.error());
    fs::path given = settings->at("data_dir").text();
    if (settings->is_on("ephemeral")) return given;
    const fs::path data_dir = given.empty() ? cli::default_node_dir(variable_of) : given;
    return data_dir.empty() ? base::invalid("--data-dir: is required where HOME is not set")
                            : base::Result<fs::path>(data_dir);
}

struct FirstNode {
    std::string mesh, type, name;
    wire::IssuerCertificate limits;
    fs::path authority_file;
    std::optional<host::Authority> recovered;  // Set if the mesh exists already.
};

// Returns the authority's id. A new one's file is written last, and is used again if an `init` was killed after that.
base::Result<base::EndpointId> make_first_node(const fs::path& data_dir, FirstNode node) {
    const auto locked = host::DataDir::open(data_dir);
    const auto key = locked ? locked->load_or_mint_key() : tl::unexpected(locked.error());
    if (!key) return tl::unexpected(key.error());
    std::optional<host::Authority> existing = node.recovered;
    if (const auto former = existing ? base::invalid("") : host::read_authority_file(node.authority_file)) {
        if (former->mesh == node.mesh && former->key.id() != unfinished_authority(data_dir))
            return base::fail(io::file_subject("authority file", node.authority_file) +
                              ": exists, and is never overwritten; to make a new hub for its mesh, use --recover");
        if (former->mesh == node.mesh) existing = *former;
    }
    const host::Authority authority = existing.value_or(host::Authority{node.mesh, base::SecretKey::generate()});
    node.limits.mesh = authority.mesh;
    node.limits.issuer = key->id();
    const auto certificate = wire::sign_certificate(authority.key, std::move(node.limits));
    if (!certificate) return tl::unexpected(certificate.error());
    host::DirectoryFiles files(data_dir);
    base::Status done;
    if (node.recovered)
        done = stack::write_stored(files, services::kRestoredStore, base::as_bytes(services::kCatchingUpMark));
    if (done) done = stack::save_first_issuer(files, *key, *certificate, node.type, wall_now(), node.name);
    if (done && !existing) done = io::make_folder_of("authority file", node.authority_file);
    if (done && !existing) done = host::create_authority_file(node.authority_file, authority);
    if (!done) return tl::unexpected(done.error());
    return authority.key.id();
}

base::Result<std::optional<host::Authority>> authority_to_recover(const cli::Parsed& parsed, const std::string& mesh) {
    if (!parsed.has("--recover")) return std::nullopt;
    if (parsed.has("--authority-file")) return base::invalid("--authority-file: --recover makes no new authority");
    auto authority = host::read_authority_file(parsed.text("--recover"));
    if (!authority) return tl::unexpected(authority.error());
    if (authority->mesh != mesh) return base::invalid("--recover: is the authority of mesh '" + authority->mesh + "'");
    return *std::move(authority);
}

void say_what_is_next(const base::EndpointId& authority, const fs::path& authority_file, bool recovers) {
    if (recovers)
        return cli::complain(
            "this is a new hub of the mesh of authority " + authority.short_hex() +
            "; unless it has the old hub's key and address, start each member "
            "with --seed and this node's ticket. It serves nobody until you do what 'grapevine health' says");
    cli::complain(
        "this is the first node of a closed mesh, and its issuer; 'grapevine invite' prints a token for the next");
    cli::complain("put away '" + authority_file.string() +
                  "': move it to a safe place off this host. It is needed only to make, prolong or remove an issuer");
}

int run_init(const cli::Parsed& given) {
    const std::string& mesh = given.positionals[0];
    if (const auto name = wire::parse_name("MESH", mesh); !name) return cli::fail_with(name.error());
    cli::Parsed parsed = given;
    parsed.values["--mesh"] = {mesh};
    const auto settings = cli::Settings::load(parsed, variable_of, {});
    const auto limits = certificate_of(parsed, "--issuer-for");
    if (!settings || !limits) return cli::fail_with(settings ? limits.error() : settings.error());
    const auto recovered = authority_to_recover(parsed, mesh);
    if (!recovered) return cli::fail_with(recovered.error());
    const bool recovers = recovered->has_value();
    const auto is_default = [&](std::string_view key) { return settings->at(key).origin == "default"; };
    const auto chosen = data_dir_of(parsed);
    if (!chosen) return cli::fail_with(chosen.error());
    const fs::path& data_dir = *chosen;
    std::string name = parsed.text("--name", services::host_name_from(io::host_name()));
    if (name == mesh && parsed.has("--name")) return cli::fail_usage("--name: is the name of the mesh");
    if (name == mesh) name += "-hub";
    if ((is_inhabited(data_dir) && !unfinished_authority(data_dir)) || host::data_dir_holder(data_dir))
        return cli::fail_with(is_data_dir_in_use(data_dir));
    const std::string type = is_default("type") ? std::string(kFirstType) : settings->at("type").text();
    parsed.values["--data-dir"] = {data_dir.string()};
    parsed.values["--type"] = {type};
    if (is_default("relays") && is_default("serve_relay")) parsed.values["--serve-relay"];
    if (is_default("keep") && !parsed.has("--no-keep")) parsed.values["--keep"] = {"**"};
    const fs::path authority_file =
        parsed.text("--authority-file", (data_dir / io::portable_name(mesh + ".authority")).string());
    const auto service = HostService::find(parsed, data_dir);
    cli::act_as_service_user(data_dir);
    DataDirDraft draft(data_dir);
    const auto made = make_first_node(data_dir, {mesh, type, name, *limits, authority_file, *recovered});
    if (!made) {
        if (made.error().code == base::ErrorCode::busy) draft.keep();  // Another process uses the directory.
        return cli::fail_with(made.error());
    }
    parsed.values["--authority"] = {made->hex()};
    bool has_started = false;
    NodePreset preset;
    preset.on_start = [&](Node& node) {
        has_started = true;
        draft.keep();
        say_what_is_next(*made, authority_file, recovers);
        return serve_echo(node);
    };
    const int code = cli::run_and_keep(preset, parsed, service.get());
    if (service && service->has_started()) {
        draft.keep();
        say_what_is_next(*made, authority_file, recovers);
    } else if (std::error_code ignored; !has_started && !recovers) {
        fs::remove(authority_file, ignored);
    }
    return code;
}

int run_join_command(cli::Parsed parsed) {
    if (!parsed.positionals.empty()) parsed.values["--token"] = parsed.positionals;
    const auto data_dir = data_dir_of(parsed);
    if (!data_dir) return cli::fail_with(data_dir.error());
    return cli::run_join({.type = "", .on_start = serve_echo}, parsed, HostService::find(parsed, *data_dir).get());
}

int run_backup(const cli::Parsed& parsed) {
    const fs::path data_dir = parsed.text("--data-dir", cli::default_node_dir(variable_of).string());
    const fs::path file = parsed.positionals[0];
    cli::act_as_service_user(data_dir);
    const auto backup = host::make_backup(data_dir);
    io::act_as_superuser();
    if (!backup) return cli::fail_with(backup.error());
    const std::string bytes = host::encode_backup(*backup);
    if (file == "-")
        return io::is_terminal(io::kStdout) ? cli::fail_usage("FILE: '-' needs a pipe or a redirection") : print(bytes);
    if (std::error_code ignored; fs::exists(file, ignored) && fs::file_size(file, ignored) > 0) {
        const auto former = io::read_file("backup", file, host::kBackupMax, io::Privacy::anyone);
        if (!former || !former->starts_with(host::kBackupHeading))
            return cli::fail_usage(io::file_subject("FILE", file) + ": exists and is no backup, so it is not replaced");
    }
    if (const auto written = io::write_file_atomically("backup", file, bytes, 0600, io::Durability::synced); !written)
        return cli::fail_with(written.error());
    const bool has_authority =
        std::ranges::any_of(backup->files, [](const auto& one) { return one.first.ends_with(".authority"); });
    cli::complain(io::file_subject("backup", file) + ": has the key of node " + backup->node.id.short_hex() +
                  (has_authority ? " and the mesh's authority" : "") + "; keep it secret, and off this host");
    return 0;
}

// Whether a node with the backup's key completes a handshake at its last addresses.
bool is_still_running(const wire::EndpointAddr& node) {
    struct Witness final : Protocol {
        void on_connected(Connection, std::string_view, bool) override { finish(true); }
        void on_closed(Connection, const Closing&) override { finish(false); }
        std::function<void(bool)> finish;
    } witness;
    Loop loop;
    bool has_answered = false;
    witness.finish = [&](bool answered) {
        has_answered = has_answered || answered;
        loop.stop();
    };
    const std::string alpn(wire::kMeshAlpn);
    const auto endpoint = Endpoint::create(loop, {});
    if (!endpoint || !(*endpoint)->connect(wire::ticket_text(node), alpn, witness)) return false;
    loop.after(kAnswerSlack, [&] { loop.stop(); });
    loop.run();
    return has_answered;
}

int run_restore(cli::Parsed parsed) {
    const std::string file = parsed.positionals[0];
    const auto bytes = file == "-" ? read_stdin(host::kBackupMax)
                                   : io::read_file("backup", file, host::kBackupMax, io::Privacy::anyone);
    const auto backup =
        bytes ? host::decode_backup(io::file_subject("backup", file), *bytes) : tl::unexpected(bytes.error());
    const auto data_dir = backup ? data_dir_of(parsed) : tl::unexpected(backup.error());
    if (!data_dir) return cli::fail_with(data_dir.error());
    if (std::error_code ignored; is_inhabited(*data_dir) || fs::exists(*data_dir / "key", ignored))
        return cli::fail_with(is_data_dir_in_use(*data_dir));
    if (is_still_running(backup->node))
        return cli::fail_with({base::ErrorCode::busy,
                               "node " + backup->node.id.short_hex() +
                                   " still answers at its old address; stop it for good first. Nothing was changed"});
    const auto service = HostService::find(parsed, *data_dir);
    cli::act_as_service_user(*data_dir);
    if (DataDirDraft draft(*data_dir); const auto locked = host::DataDir::open(*data_dir)) {
        if (const auto restored = host::restore_backup(*backup, *data_dir); !restored)
            return cli::fail_with(restored.error());
        draft.keep();
    } else {
        draft.keep();
        return cli::fail_with(locked.error());
    }
    parsed.values["--data-dir"] = {data_dir->string()};
    cli::complain("in a closed mesh, a restored node serves nobody until you do what 'grapevine health' says");
    return cli::run_and_keep({.type = "", .on_start = serve_echo}, parsed, service.get());
}

}  // namespace

Command init_command() {
    std::vector<cli::Flag> flags = certificate_flags();
    flags.push_back({"--issuer-for", cli::Arity::one, "TIME", "how long this node may admit others", kCertificateLife});
    flags.push_back({"--name", cli::Arity::one, "NAME", "this node's host name (default: the name of its machine)"});
    flags.push_back({"--no-keep", cli::Arity::none, "", "keep no events of other nodes"});
    flags.push_back({"--authority-file", cli::Arity::one, "FILE",
                     "write the authority's secret here (default: MESH.authority in the data directory)"});
    flags.push_back({"--recover", cli::Arity::one, "FILE",
                     "make a new hub for the mesh of this authority, which has no hub and no backup left"});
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
            "determines the mesh, the type and, with `invite --name`, the host name. "
            "The same command again starts the same node. A new token gives that node its type and topics." +
            std::string(kKeptDetails),
        .codes = "0 stopped on request, 1 failed or the data directory has another node, 2 usage, 4 no such file, " +
                 std::string(cli::kTokenCodes),
        .flags = node_flags_without({"--mesh", "--type", "--authority", "--token"}),
        .run = run_join_command};
}

Command backup_command() {
    return {.name = "backup",
            .arguments = {"FILE", 1, 1},
            .summary = "save this host's node in one small file",
            .details =
                "The node may be running. The file has its key, settings, rules and what it knows of the mesh, and the "
                "authority if "
                "that is still in the data directory. It has no events and no tokens. '-' is stdout.",
            .codes = "0 saved, 1 failed, 2 usage, 4 no such node, 5 denied",
            .flags = {{"--data-dir", cli::Arity::one, "DIR", "save the node of this directory"}},
            .run = run_backup};
}

Command restore_command() {
    return {
        .name = "restore",
        .arguments = {"FILE", 1, 1},
        .summary = "bring a node back from its backup, and run it",
        .details =
            "FILE is from `grapevine backup`; '-' is stdin. Options replace the saved settings, such as --bind. "
            "Members find a hub "
            "at a new address only if it has a DNS name (--advertise), or if they can be reached themselves." +
            std::string(kKeptDetails),
        .codes = "0 stopped on request, 1 failed or the node still runs, 2 usage or a damaged backup, 4 no such file",
        .flags = node_flags_without({"--authority", "--token", "--join-timeout", "--ephemeral"}),
        .run = run_restore};
}

}  // namespace grapevine::apps

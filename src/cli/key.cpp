#include <filesystem>

#include "api/toolkit/json.hpp"
#include "base/ed25519.hpp"
#include "cli/command.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"

namespace grapevine::apps {
namespace {

int print_id(const cli::Parsed& parsed, const base::SecretKey& key) {
    const std::string id = key.id().hex();
    return print(parsed.has("--json") ? cli::json_line({{"id", id}}) : id + "\n");
}

// Refuses to touch a file that exists: an identity is never overwritten.
int run_new(const cli::Parsed& parsed) {
    const std::filesystem::path path = parsed.positionals[0];
    std::error_code error;
    if (std::filesystem::symlink_status(path, error).type() != std::filesystem::file_type::not_found) {
        return cli::fail_with(
            {base::ErrorCode::failed, "key file '" + path.string() + "': exists; a key is never overwritten"});
    }
    if (const auto made = io::make_folder_of("key file", path); !made) return cli::fail_with(made.error());
    const auto key = io::load_or_mint_key(path);
    return key ? print_id(parsed, *key) : cli::fail_with(key.error());
}

int run_key_show(const cli::Parsed& parsed) {
    std::filesystem::path path = parsed.positionals[0];
    std::error_code error;
    if (std::filesystem::is_directory(path, error)) path /= "key";  // A node's data directory.
    const auto key = io::read_key_file(path);
    return key ? print_id(parsed, *key) : cli::fail_with(key.error());
}

}  // namespace

Command key_new_command() {
    return {.name = "key new",
            .arguments = {"FILE", 1, 1},
            .summary = "create a key file and print its id",
            .details =
                "The file holds the secret as 64 hex characters, mode 0600. Missing folders are created, so the file "
                "can be the key of a new data directory. An existing file is never overwritten.",
            .codes = "0 written, 1 failed, 2 usage, 5 denied",
            .flags = {kJsonFlag},
            .run = run_new};
}

Command key_show_command() {
    return {.name = "key show",
            .arguments = {"FILE", 1, 1},
            .summary = "print the id of the identity in a file or data directory",
            .details = "Only the public id is printed, never the secret.",
            .codes = "0 shown, 1 failed, 2 not a key file, 4 not found, 5 denied",
            .flags = {kJsonFlag},
            .run = run_key_show};
}

}  // namespace grapevine::apps

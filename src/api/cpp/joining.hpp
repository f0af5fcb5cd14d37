#pragma once

// Turns a join token into an admission ticket, before the node starts. A temporary host on a loop of its own asks the
// issuer, directly or through a relay (services/admission/issuing.hpp).
//
// Rules
//  1. The key is saved before the issuer is asked. So if the answer is lost, the same node can ask again.
//  2. If the token is refused, all files created in the data directory are removed.
//  3. A token that the node has used is not used again, unless its ticket has lapsed or was revoked. Any other token is
//     used, and replaces the node's type and rights. A data directory of another mesh is never changed.
//  4. A node that keeps no key is a leaf, unless its options say otherwise or need a full member.

#include <cstdint>
#include <filesystem>
#include <optional>
#include <vector>

#include <grapevine/node.hpp>

#include "base/ed25519.hpp"
#include "base/result.hpp"

namespace grapevine {

enum class JoinFault : std::uint8_t { cut_short, mistyped, used_up, expired, withdrawn, no_answer, other };
struct JoinError {
    JoinFault fault = JoinFault::other;
    base::Error error;  // It never quotes the token.
};

struct Joined {
    NodeOptions options;  // With the token's settings applied. Includes the ticket if there is no data directory.
    base::SecretKey key;
    bool is_new = true;      // False if the node had used the token before.
    bool is_issuer = false;  // The token has just made it one.
};

// `given` is the token itself, a file with it, or "-" for stdin.
base::Result<std::string> read_token(const std::string& given);

// Blocks for at most `options.join_timeout`.
tl::expected<Joined, JoinError> join_mesh(const NodeOptions& options);

// False if the options give the node a job that needs a full member.
[[nodiscard]] bool can_be_leaf(const NodeOptions& options);

// Whether a node has run in this data directory, or was made there. A key alone does not count.
[[nodiscard]] bool is_inhabited(const std::filesystem::path& data_dir);
// The authority of the issuer in this directory, if that has no settings and has never run, as after `init` was killed.
[[nodiscard]] std::optional<base::EndpointId> unfinished_authority(const std::filesystem::path& data_dir);
base::Error is_data_dir_in_use(const std::filesystem::path& data_dir);

// Rolls back the creation of a data directory: unless keep() is called, removes everything that was not there before.
class DataDirDraft {
public:
    explicit DataDirDraft(std::filesystem::path path);
    ~DataDirDraft();
    DataDirDraft(const DataDirDraft&) = delete;
    DataDirDraft& operator=(const DataDirDraft&) = delete;
    void keep() { path_.clear(); }

private:
    std::filesystem::path path_;
    bool existed_ = false;
    std::vector<std::filesystem::path> before_;
};

}  // namespace grapevine

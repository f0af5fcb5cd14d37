#pragma once

// Loads the admission settings of a node in a closed mesh, and saves later changes in its data directory.
//
// Rules
//  1. What the node receives while it runs is saved: its own admission ticket (`ticket`), those for meshes that it
//     visits (`visit-MESH`), revocation lists (`revocations`), and the trusted authorities (`trust`).
//  2. If there is both a configured and a saved ticket, the valid one is used. If both are valid, the one that was
//     signed last wins, or else the one that expires later. A saved ticket for another mesh, authority or node is
//     ignored.
//  3. Among all revocation lists, the highest version of each authority wins.
//  4. The saved authorities apply only while the configured ones are the same as when they were saved.
//  5. A bad configured value is an error. A bad saved one is logged and ignored, because the configuration alone must
//     be able to start a node. So a node whose saved ticket has expired starts without one, and can be given another.
//  6. The values of services/admission/store.hpp are files of their names.

#include <filesystem>
#include <optional>
#include <string>

#include <grapevine/node.hpp>

#include "base/result.hpp"
#include "io/files/admission_files.hpp"
#include "io/log/log.hpp"
#include "io/loop/runtime.hpp"
#include "stack/stack_types.hpp"

namespace grapevine {

inline constexpr const char* kTicketFile = "ticket";

// What the former incarnation kept of a value of services/admission/store.hpp.
base::Result<base::Bytes> read_stored(const std::filesystem::path& data_dir, std::string_view name);
base::Status write_stored(const std::filesystem::path& data_dir, std::string_view name, base::ByteView value);

// Errors: an id that is none, or a second authority that is no other one.
base::Result<io::Trust> configured_trust(const NodeOptions& options);

// `kept`: the data directory; null: nothing is kept. `runtime` outlives the node.
base::Result<node::AdmissionConfig> admission_config(const NodeOptions& options, const std::filesystem::path* kept,
                                                     io::Runtime& runtime);

// Acts on the events of the stack that concern admission.
struct AdmissionKeeper {
    std::filesystem::path data_dir;
    std::string mesh;
    io::Trust configured;

    // Nothing: the event is about something else.
    std::optional<base::Status> keep(const stack::Event& event) const;

private:
    base::Status keep_ticket(const base::Bytes& envelope) const;
};

}  // namespace grapevine

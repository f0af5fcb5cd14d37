#pragma once

// What a node of a closed mesh is told about admission, and what it keeps of it in its data directory.
//
// Rules
//  1. What came while the node ran is kept, so that a restart forgets nothing: its own ticket (`ticket`), those for
//     meshes that it visits (`visit-MESH`), the lists of revocations (`revocations`), and whose tickets count
//     (`trust`).
//  2. Of the configured and the kept ticket for a mesh the one counts that holds now; of two, the one that was signed
//     last, or where that is not known expires later. A kept one of another mesh, authority or node is no
//     candidate.
//  3. All lists are looked at; of each authority the highest version wins.
//  4. The kept trust counts while the configuration says what it said when the trust was kept. Whoever changes the
//     configuration has the last word.
//  5. What is configured and bad is an error. What was kept and cannot be read is told in the log and ignored: the
//     configuration alone must be able to start a node. So a node that was closed while it ran, and whose kept ticket
//     does not hold any more, starts without one, and can be given another.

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

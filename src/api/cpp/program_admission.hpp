#pragma once

// Admits a program that has no token through a node on its host, its *principal*. The program becomes a leaf of that
// node, with a ticket that the node derives from its own (services/admission/wire/admission.hpp).
//
// Rules
//  1. The principal is the node of `init` or `join`, or else this user's only node, as for the commands.
//  2. Each ticket comes from the principal's control socket. So a user who loses access to that socket gets no more.
//  3. The program asks again whenever its ticket ends soon, is void, or fails to get it a parent.

#include <chrono>
#include <filesystem>

#include <grapevine/node.hpp>

#include "api/cpp/joining.hpp"
#include "host/control/control_stream.hpp"
#include "host/host.hpp"
#include "platform/loop/task.hpp"

namespace grapevine {

// Whether these options leave it to this host's node how the node is named and admitted.
[[nodiscard]] bool needs_principal(const NodeOptions& options);

struct ProgramAdmission {
    Joined joined;
    std::filesystem::path principal_dir;
};
// Blocks for at most `options.join_timeout`. Errors: not_found (no node runs), invalid (several do), denied.
base::Result<ProgramAdmission> admit_as_program(const NodeOptions& options);

class ProgramRenewal {
public:
    // How often to ask while the principal has no later ticket. A ticket "ends soon" for a third of its life.
    static constexpr base::Duration kAskAgain = std::chrono::seconds(30);

    // `host` must outlive this object.
    ProgramRenewal(host::Host& host, std::filesystem::path principal_dir);
    void on_event(const stack::Event& event);

private:
    void keep_asking();
    void ask();
    void take(const base::Result<std::string>& line);

    host::Host& host_;
    std::filesystem::path principal_dir_;
    host::ControlStream socket_;
    io::Task again_;  // Pending until a new ticket has come.
};

}  // namespace grapevine

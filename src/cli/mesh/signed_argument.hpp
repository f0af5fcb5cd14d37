#pragma once

// Reads and checks an admission ticket or a record that is given on the command line, for `grapevine mesh
// show` and `give`.

#include <string>
#include <string_view>
#include <variant>

#include "api/toolkit/text.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "host/files/authority_file.hpp"
#include "services/admission/core/examination.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::apps {

using SignedArgument = std::variant<wire::SignedTicket, wire::SignedRecord, host::Authority>;

// `word` is a ticket or a record, a file that contains one, an authority's file, or "-" for stdin.
base::Result<SignedArgument> read_signed_argument(const std::string& word);

// A validation result: on failure, the cause and the exit code.
struct Holding {
    std::string cause{};  // From admission::name; empty if valid.
    std::string text{};
    cli::Exit exit = cli::Exit::done;
};

// Checks, with a node's rules and the local clock, that the ticket admits `node` for its stated use. A member's ticket
// must also allow `type`.
Holding judge_ticket(const wire::SignedTicket& ticket, const admission::Rules& rules, const base::EndpointId& node,
                     std::string_view type);

}  // namespace grapevine::apps

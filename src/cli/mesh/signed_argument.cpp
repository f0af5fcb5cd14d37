#include "cli/mesh/signed_argument.hpp"

#include <filesystem>
#include <utility>

#include "base/encoding.hpp"
#include "base/verification_memo.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/shared/query.hpp"
#include "host/files/admission_files.hpp"
#include "platform/files/ascii_file.hpp"
#include "platform/files/files.hpp"

namespace grapevine::apps {

namespace {

struct Source {
    std::string subject;  // For errors.
    std::string text;
    bool is_file = false;
};

base::Result<Source> source_of(const std::string& word) {
    if (word == "-") {
        auto text = read_stdin(stack::kAdmissionFileMax);
        return text ? base::Result<Source>(Source{"stdin", std::move(*text), false}) : tl::unexpected(text.error());
    }
    std::error_code error;
    const std::string subject = io::file_subject("file", word);
    if (!std::filesystem::exists(word, error)) {
        if (word.starts_with("endpoint")) {
            return base::invalid("'" + base::printable(word, 24) + "' is an endpoint ticket; expected one of " +
                                 "admission, from grapevine mesh admit");
        }
        const bool is_text = word.starts_with("admit") || word.starts_with("record");
        return is_text ? base::Result<Source>(Source{"", word, false})
                       : base::Result<Source>(base::fail(base::ErrorCode::not_found, subject + ": does not exist"));
    }
    auto text = io::read_ascii_file("file", word, stack::kAdmissionFileMax);
    return text ? base::Result<Source>(Source{subject, std::move(*text), true}) : tl::unexpected(text.error());
}

template <typename T>
base::Result<SignedArgument> parsed(const Source& source, base::Result<T> (*parse)(std::string_view text)) {
    auto value = parse(source.text);
    if (!value) return base::invalid((source.subject.empty() ? "" : source.subject + ": ") + value.error().message);
    return SignedArgument(std::move(*value));
}

}  // namespace

// Detects the kind of argument from the prefix of its content.
base::Result<SignedArgument> read_signed_argument(const std::string& word) {
    const auto source = source_of(word);
    if (!source) return tl::unexpected(source.error());
    if (source->text.starts_with("admit")) return parsed(*source, wire::parse_admission_text);
    if (source->text.starts_with("record")) return parsed(*source, wire::parse_record_text);
    if (source->is_file && source->text.starts_with("grapevine auth")) {
        auto authority = host::read_authority_file(word);
        return authority ? base::Result<SignedArgument>(std::move(*authority)) : tl::unexpected(authority.error());
    }
    return base::invalid(source->subject +
                         (source->text.empty() ? ": is empty" : ": is not a ticket, record or authority"));
}

Holding judge_ticket(const wire::SignedTicket& ticket, const admission::Rules& rules, const base::EndpointId& node,
                     std::string_view type) {
    const admission::Applicant applicant{node, ticket.value.use, type, ticket.envelope};
    base::VerificationMemo memo(1);
    const auto holds = admission::examine(rules, applicant, wall_now(), memo);
    if (holds) return {};
    const admission::Cause cause = holds.error().cause;
    return {std::string(admission::name(cause)), holds.error().message,
            cause == admission::Cause::foreign_authority ? cli::Exit::failed : cli::Exit::not_ready};
}

}  // namespace grapevine::apps

#pragma once

// The checks that the readers of digests, accusations and summaries share.

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

inline tl::unexpected<SignedMessageError> refuse_signed(SignedMessageFault fault, std::string message) {
    return tl::unexpected<SignedMessageError>(SignedMessageError{fault, std::move(message)});
}

// Holds the first validation error of a body. Parse errors are held by the Reader.
struct BodyCheck {
    std::string_view subject;  // Begins each error message.
    std::size_t bytes_max;     // Of the whole message.
    std::optional<SignedMessageError> error{};

    std::uint8_t read_version(Reader& in, std::uint8_t known) {
        const std::uint8_t version = in.u8("version");
        if (in.ok() && version != known)
            refuse(SignedMessageFault::unknown_version,
                   "version " + std::to_string(version) + " where " + std::to_string(known) + " is known");
        return version;
    }

    // Reads a name of any length, so that an overlong name is reported as a bad name, not as a malformed body.
    std::string read_name(Reader& in, std::string_view field) {
        auto name = parse_name(field, base::as_text(in.bytes(field, bytes_max)));
        if (name) return *std::move(name);
        if (in.ok()) refuse(SignedMessageFault::bad_name, name.error().message);
        return {};
    }

    void refuse(SignedMessageFault fault, const std::string& message) {
        if (!error) error = SignedMessageError{fault, std::string(subject) + ": " + message};
    }
};

}  // namespace grapevine::wire

#pragma once

// The public Error and Result<T>, and shorthands for making errors.

#include <string>
#include <type_traits>
#include <utility>

#include <grapevine/result.hpp>
#include <tl/expected.hpp>

namespace grapevine::base {

using grapevine::Error;
using grapevine::Result;
using grapevine::Status;
using ErrorCode = Error::Code;

inline tl::unexpected<Error> fail(ErrorCode code, std::string message) {
    return tl::unexpected<Error>(Error{code, std::move(message)});
}
inline tl::unexpected<Error> fail(std::string message) {
    return fail(ErrorCode::failed, std::move(message));
}
inline tl::unexpected<Error> invalid(std::string message) {
    return fail(ErrorCode::invalid, std::move(message));
}

}  // namespace grapevine::base

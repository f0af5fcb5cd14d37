#pragma once

/// Errors of the public interface.

#include <string>

#include <tl/expected.hpp>
#include <type_traits>

namespace grapevine {

/// Why a call failed: one line fit for a user, naming the offender and the rule.
struct Error {
    enum class Code {
        failed,     ///< Anything without a more exact code.
        invalid,    ///< The input breaks a rule.
        not_found,  ///< The thing named does not exist.
        exhausted,  ///< A limit is reached.
        busy,       ///< It is in use, or may work later.
        denied,     ///< A permission is missing.
    };
    Code code = Code::failed;
    std::string message;
    friend bool operator==(const Error&, const Error&) = default;
};

/// A value or an Error.
template <typename T>
class [[nodiscard]] Result : public tl::expected<T, Error> {
    struct NoValue {};
    using Value = std::conditional_t<std::is_void_v<T>, NoValue, T>;

public:
    using tl::expected<T, Error>::expected;

    // Equal values, or equal errors. Without these two, C++20 finds the comparisons of tl::expected ambiguous.
    friend bool operator==(const Result& a, const Result& b) {
        if (a.has_value() != b.has_value()) return false;
        if (!a.has_value()) return a.error() == b.error();
        if constexpr (std::is_void_v<T>)
            return true;
        else
            return *a == *b;
    }
    friend bool operator==(const Result& a, const Value& value) { return a.has_value() && *a == value; }
};

using Status = Result<void>;

}  // namespace grapevine

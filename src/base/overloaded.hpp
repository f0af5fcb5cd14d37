#pragma once

// Helpers for std::variant.

#include <type_traits>
#include <variant>

namespace grapevine::base {

// A set of lambdas as one visitor for std::visit.
template <typename... Handlers>
struct Overloaded : Handlers... {
    using Handlers::operator()...;
};

// Whether T is one of the variant's alternatives.
template <typename T, typename Variant>
inline constexpr bool kIsAlternative = false;
template <typename T, typename... Alternatives>
inline constexpr bool kIsAlternative<T, std::variant<Alternatives...>> = (std::is_same_v<T, Alternatives> || ...);

}  // namespace grapevine::base

#pragma once

// An enumeration whose values are shown by their names, in JSON, metrics and logs:
//
//   GRAPEVINE_NAMED_ENUM(Source, gossip, sync);
//
// declares `enum class Source : std::uint8_t { gossip, sync }`, and `name(Source)`, which returns "gossip" or "sync",
// and "unknown" for any other value. Users see these names, so renaming a value changes an interface. Use it in a
// namespace, with at most 64 values.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

#include <boost/preprocessor/seq/for_each.hpp>
#include <boost/preprocessor/stringize.hpp>
#include <boost/preprocessor/variadic/to_seq.hpp>

// Expands `macro(r, data, item)` for each further argument.
#define GRAPEVINE_FOR_EACH(macro, data, ...) BOOST_PP_SEQ_FOR_EACH(macro, data, BOOST_PP_VARIADIC_TO_SEQ(__VA_ARGS__))
#define GRAPEVINE_NAME_OF(r, unused, value) BOOST_PP_STRINGIZE(value),

#define GRAPEVINE_NAMED_ENUM(Type, ...)                                                                       \
    enum class Type : std::uint8_t { __VA_ARGS__ };                                                           \
    inline std::string_view name(Type value) {                                                                \
        static constexpr std::string_view kNames[] = {GRAPEVINE_FOR_EACH(GRAPEVINE_NAME_OF, _, __VA_ARGS__)}; \
        const auto index = static_cast<std::size_t>(value);                                                   \
        return index < std::size(kNames) ? kNames[index] : "unknown";                                         \
    }                                                                                                         \
    static_assert(true)

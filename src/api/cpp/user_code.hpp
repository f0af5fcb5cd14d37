#pragma once

// Runs the application's callbacks; every call of application code goes through here. An exception ends only that
// callback. It is logged, counted (`loop.exceptions`) and returned to the caller.

#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "platform/loop/runtime.hpp"

namespace grapevine {

// Calls application code and catches its exceptions. `callback` is the name to log, such as "Protocol::on_data".
// Returns the exception's message if one was thrown.
template <typename Call>
std::optional<std::string> run_user_code(io::Runtime& runtime, std::string_view callback, Call&& call) {
    std::string what;
    try {
        std::forward<Call>(call)();
        return std::nullopt;
    } catch (const std::exception& e) {
        what = e.what();
    } catch (...) {
        what = "an exception not derived from std::exception";
    }
    runtime.note_exception(callback, what);
    return what;
}

}  // namespace grapevine

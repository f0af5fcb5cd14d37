#pragma once

// Reads the members of a JSON request. Errors are deferred: done() returns the first one, with the member's name. A
// member that was never read is an error too.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"

namespace grapevine::apps {

class RequestReader {
public:
    explicit RequestReader(const boost::json::object& object) : object_(object) {}

    // Null if it is absent.
    const boost::json::value* find(std::string_view name);
    [[nodiscard]] bool has(std::string_view name) { return find(name) != nullptr; }
    // A string.
    std::string text(std::string_view name);
    // A string of 1 to `bytes_max` bytes.
    std::string text(std::string_view name, std::size_t bytes_max);
    // A string to be decoded; empty if it is absent or none.
    std::string code(std::string_view name);
    // A list of strings; absent is empty.
    std::vector<std::string> texts(std::string_view name);
    // Absent is false.
    bool flag(std::string_view name);
    struct Range {
        std::uint64_t low = 0, high = 0;
    };
    std::uint64_t number(std::string_view name, Range range, std::uint64_t absent);

    // Returns the decoded value, or records its error.
    template <typename T>
    T take(std::string_view subject, base::Result<T> value) {
        if (value) return std::move(*value);
        refuse(std::string(subject) + value.error().message, value.error().code);
        return T();
    }
    void refuse(std::string message, base::ErrorCode code = base::ErrorCode::invalid);

    // Returns `request`, or the first error.
    template <typename T>
    base::Result<T> done(T request) const {
        const auto checked = status();
        return checked ? base::Result<T>(std::move(request)) : tl::unexpected(checked.error());
    }

private:
    [[nodiscard]] base::Status status() const;
    void refuse(std::string_view name, const std::string& rule);

    const boost::json::object& object_;
    std::set<std::string, std::less<>> asked_{"op"};
    std::optional<base::Error> wrong_;
};

}  // namespace grapevine::apps

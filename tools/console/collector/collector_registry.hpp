#pragma once

// The registry of this user's collectors on this machine.

#include <cstdint>
#include <string>
#include <string_view>

#include "host/control/registry.hpp"

namespace grapevine::console {

struct CollectorRecord {
    std::string url;    // "http://127.0.0.1:4318"
    std::string store;  // The store's directory, which the collector has locked.
    std::int64_t pid = 0;
    std::uint64_t started_unix_ms = 0;
    friend bool operator==(const CollectorRecord&, const CollectorRecord&) = default;

    static constexpr std::string_view kSubject = "collector record";
    static constexpr std::string_view kFolder = "collectors";
    host::RecordMembers members() {
        return {{"url", &url}, {"store", &store}, {"pid", &pid}, {"started_unix_ms", &started_unix_ms, false}};
    }
    [[nodiscard]] std::string file_name() const { return std::to_string(pid); }
    [[nodiscard]] const std::string& locked() const { return store; }
    [[nodiscard]] bool is_before(const CollectorRecord& other) const { return started_unix_ms > other.started_unix_ms; }
};
using CollectorRegistry = host::Registry<CollectorRecord>;

}  // namespace grapevine::console

#pragma once

// The registry of this user's nodes on this machine.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "host/control/registry.hpp"

namespace grapevine::host {

// Describes a running node. It is stored in <data dir>/node.json and in the registry.
struct NodeRecord {
    std::string name;
    std::string id;
    std::string mesh;
    std::string type;
    std::string ticket;
    std::vector<std::string> addresses;
    std::int64_t pid = 0;
    std::uint64_t started_unix_ms = 0;
    std::string data_dir;
    std::string version{};  // Of the program, "0.2.0".
    friend bool operator==(const NodeRecord&, const NodeRecord&) = default;

    static constexpr std::string_view kSubject = "node record";
    static constexpr std::string_view kFolder = "";
    RecordMembers members() {
        return {{"name", &name},         {"id", &id},
                {"mesh", &mesh},         {"type", &type},
                {"ticket", &ticket},     {"addrs", &addresses, false},
                {"pid", &pid},           {"started_unix_ms", &started_unix_ms, false},
                {"data_dir", &data_dir}, {"version", &version, false}};
    }
    [[nodiscard]] const std::string& file_name() const { return id; }
    [[nodiscard]] const std::string& locked() const { return data_dir; }
    [[nodiscard]] bool is_before(const NodeRecord& other) const { return name < other.name; }
};
using NodeRegistry = Registry<NodeRecord>;

}  // namespace grapevine::host

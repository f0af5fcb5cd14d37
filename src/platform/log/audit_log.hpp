#pragma once

// Records who changed what, through a console or in a closed mesh. audit.log has one JSON object per line and mode
// 0600, and never contains a token. At kBytesMax it is rotated to audit.log.1. If a line cannot be written, that is
// counted, and the change proceeds.

#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>

#include <boost/json/object.hpp>

#include "base/time.hpp"

namespace grapevine::io {

class AuditLog {
public:
    static constexpr std::uint64_t kBytesMax = 4ULL * 1024 * 1024;

    explicit AuditLog(const std::filesystem::path& directory) : path_(directory / "audit.log") {}

    // `what` names the action, such as "spawn". `detail` has its arguments, and `outcome` is "done" or the error.
    void add(base::WallTime at, const std::string& from, const std::string& what, boost::json::object detail,
             const std::string& outcome);
    [[nodiscard]] std::uint64_t lost() const { return lost_; }

private:
    std::filesystem::path path_;
    std::uint64_t lost_ = 0;
};

}  // namespace grapevine::io

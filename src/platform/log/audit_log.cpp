#include "platform/log/audit_log.hpp"

#include <system_error>

#include <boost/json/serialize.hpp>

#include "base/utf8.hpp"
#include "platform/files/file_calls.hpp"

namespace grapevine::io {

void AuditLog::add(base::WallTime at, const std::string& from, const std::string& what, boost::json::object detail,
                   const std::string& outcome) {
    const boost::json::object row{{"unix_ms", at.unix_ms},
                                  {"from", from},
                                  {"what", what},
                                  {"detail", std::move(detail)},
                                  {"outcome", base::repaired_utf8(outcome)}};
    const std::string line = boost::json::serialize(row) + "\n";
    std::error_code error;
    if (const auto size = std::filesystem::file_size(path_, error); !error && size + line.size() > kBytesMax)
        rename_file(path_, path_.string() + ".1");
    const Fd file = open_file(path_, FileUse::append, Links::refuse);
    if (!file.valid() || write_some(file.get(), line).bytes != line.size()) ++lost_;
}

}  // namespace grapevine::io

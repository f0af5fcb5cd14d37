#include "tools/supervisor/child_log.hpp"

#include <cstdio>
#include "platform/files/files.hpp"

namespace grapevine::apps {

base::Result<ChildLog> ChildLog::open(std::filesystem::path path) {
    ChildLog log;
    log.path_ = std::move(path);
    if (const auto opened = log.reopen(); !opened) return tl::unexpected(opened.error());
    return log;
}

base::Status ChildLog::reopen() {
    file_ = {};
    auto file = io::open_for_appending(path_.string(), path_);
    if (!file) return tl::unexpected(file.error());
    file_ = std::move(*file);
    std::error_code error;
    size_ = std::filesystem::file_size(path_, error);
    if (error) size_ = 0;
    return {};
}

void ChildLog::append(std::string_view text) {
    if (!file_.valid() && !reopen()) return;
    if (size_ + text.size() > kBytesMax) {
        io::rename_file(path_, path_.string() + kOlder);
        if (!reopen()) return;
    }
    if (io::write_fully(file_.get(), text) == 0) size_ += text.size();
}

}  // namespace grapevine::apps

#pragma once

// Serves the files of one directory. They are read into an index at the start, and requests are looked up only there.
// So no path can leave the directory, and files that are added later are not served.
//
// Rules
//  1. Only regular files are served. Symbolic links, hidden files and files deeper than kDepthMax are skipped.
//  2. Files below /assets have a content hash in their names, and may be cached for ever. All others are revalidated.
//  3. An unknown path such as "/boot/mesh1.broker.239dc9" gets index.html, which routes it in the browser. That does
//     not apply below /assets and /api, or to a path with a file extension such as ".js".
//  4. A directory with more than kFilesMax files or kBytesMax bytes is refused.

#include <cstddef>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "tools/console/http/http_message.hpp"

namespace grapevine::httpd {

class StaticFiles {
public:
    static constexpr std::size_t kFilesMax = 1024;
    static constexpr std::size_t kBytesMax = std::size_t{32} << 20U;
    static constexpr int kDepthMax = 4;

    // An empty set of files. Every request gets a 404 that includes `why`.
    static StaticFiles absent(std::string why);
    // Fails if the directory or its index.html is missing, a limit is exceeded, or a file cannot be read.
    static base::Result<StaticFiles> load(const std::filesystem::path& directory);

    [[nodiscard]] HttpResponse answer(std::string_view path) const;
    [[nodiscard]] std::size_t size() const { return files_.size(); }

private:
    struct File {
        std::string type;
        std::string content;
    };
    std::map<std::string, File, std::less<>> files_;  // By path, "/assets/index-3f2a.js".
    std::string why_absent_;
};

// The MIME type by file extension; "application/octet-stream" if unknown.
std::string_view content_type_of(std::string_view name);

}  // namespace grapevine::httpd

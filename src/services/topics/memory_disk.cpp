#include "services/topics/memory_disk.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::services::topics {

DiskResult MemoryDisk::execute(const DiskOp& op) {
    DiskResult result{op.number};
    if (op.kind == DiskOp::Kind::list) {
        for (const auto& [path, bytes] : files)
            result.files[path] = bytes.size();
    } else if (op.kind == DiskOp::Kind::write && op.at == 0) {
        files[op.path] = op.data;
    } else if (const auto file = files.find(op.path);
               file == files.end() || (op.kind == DiskOp::Kind::write && file->second.size() < op.at)) {
        result.error = base::Error{base::ErrorCode::not_found, op.path + ": no such file"};
    } else if (op.kind == DiskOp::Kind::write) {
        file->second.resize(std::max<std::size_t>(file->second.size(), op.at + op.data.size()));
        std::ranges::copy(op.data, file->second.data() + op.at);
    } else if (op.kind == DiskOp::Kind::read) {
        const base::ByteView rest =
            base::ByteView(file->second).subspan(std::min<std::size_t>(op.at, file->second.size()));
        const base::ByteView part = rest.first(std::min<std::size_t>(op.size, rest.size()));
        result.data.assign(part.begin(), part.end());
    } else {
        base::Bytes bytes = std::move(files.extract(file).mapped());
        if (op.kind == DiskOp::Kind::remove) return result;
        bytes.shrink_to_fit();
        files[op.to] = std::move(bytes);
    }
    return result;
}

}  // namespace grapevine::services::topics

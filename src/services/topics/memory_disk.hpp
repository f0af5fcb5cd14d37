#pragma once

// The files of a node that has no data directory.

#include <map>
#include <string>

#include "services/topics/topic_types.hpp"

namespace grapevine::services::topics {

struct MemoryDisk {
    DiskResult execute(const DiskOp& op);

    std::map<std::string, base::Bytes> files;
};

}  // namespace grapevine::services::topics

// The file "sync.topics": what is read from it is written and read again unchanged.

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "cli/events/sync_topics.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    apps::SyncTopics topics = apps::parse_sync_topics(base::as_text({data, size}));
    apps::add_sync_topic(topics, "farm/temp", {});
    if (apps::parse_sync_topics(apps::sync_topics_text(topics)) != topics) std::abort();
    return 0;
}

#include "cli/events/sync_topics.hpp"

#include <algorithm>
#include <sstream>

#include "platform/files/files.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kSyncTopicsFile = "sync.topics";
constexpr std::size_t kSyncTopicsMax = 256;
constexpr std::size_t kSyncTopicsFileMax = kSyncTopicsMax * (wire::kTopicBytesMax + 100);

}  // namespace

// People edit the file, so a line without valid numbers stands for the whole log.
base::Result<SyncTopics> load_sync_topics(const std::filesystem::path& data_dir) {
    auto text = io::read_file("state file", data_dir / kSyncTopicsFile, kSyncTopicsFileMax, io::Privacy::anyone);
    if (!text && text.error().code != base::ErrorCode::not_found) return tl::unexpected(text.error());
    std::istringstream lines(text.value_or(""));
    SyncTopics topics;
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        services::topics::UnconfirmedTopic one;
        wire::Span& span = one.span;
        if (!(words >> one.topic >> span.from.epoch >> span.from.offset >> span.to.epoch >> span.to.offset))
            span = {{}, wire::kBeyondAll};
        if (wire::check_topic(one.topic)) topics.push_back(std::move(one));
    }
    return topics;
}

base::Status save_sync_topics(const std::filesystem::path& data_dir, const SyncTopics& topics) {
    std::ostringstream text;
    for (const auto& [topic, span] : topics)
        text << topic << ' ' << span.from.epoch << ' ' << span.from.offset << ' ' << span.to.epoch << ' '
             << span.to.offset << '\n';
    return io::write_file_atomically("state file", data_dir / kSyncTopicsFile, text.str(), 0600,
                                     io::Durability::synced);
}

void add_sync_topic(SyncTopics& topics, const std::string& topic, wire::Position from) {
    const auto known = std::ranges::find(topics, topic, &services::topics::UnconfirmedTopic::topic);
    if (known != topics.end()) return void(known->span.to = wire::kBeyondAll);
    if (topics.size() >= kSyncTopicsMax) topics.erase(topics.begin());
    topics.push_back({topic, {from, wire::kBeyondAll}});
}

}  // namespace grapevine::apps

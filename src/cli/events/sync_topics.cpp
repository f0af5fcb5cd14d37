#include "cli/events/sync_topics.hpp"

#include <algorithm>
#include <sstream>

#include "platform/files/files.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kSyncTopicsFile = "sync.topics";
constexpr std::size_t kSyncTopicsFileMax = 2 * kSyncTopicsMax * (wire::kTopicBytesMax + 100);

SyncTopics merged_by_tenant(const SyncTopics& topics) {
    SyncTopics merged;
    for (const auto& [topic, span] : topics) {
        const std::string pattern = std::string(wire::tenant_of(topic)) + "/**";
        const auto known = std::ranges::find(merged, pattern, &services::topics::UnconfirmedTopic::topic);
        if (known == merged.end())
            merged.push_back({pattern, span});
        else
            known->span = {std::min(known->span.from, span.from), std::max(known->span.to, span.to)};
    }
    return merged;
}

}  // namespace

// People edit the file, so a line without valid numbers stands for the whole log.
SyncTopics parse_sync_topics(std::string_view text) {
    std::istringstream lines{std::string(text)};
    SyncTopics topics;
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        services::topics::UnconfirmedTopic one;
        wire::Span& span = one.span;
        if (!(words >> one.topic >> span.from.epoch >> span.from.offset >> span.to.epoch >> span.to.offset))
            span = {{}, wire::kBeyondAll};
        if (wire::check_pattern(one.topic)) topics.push_back(std::move(one));
    }
    return topics;
}

std::string sync_topics_text(const SyncTopics& topics) {
    std::ostringstream text;
    for (const auto& [topic, span] : topics)
        text << topic << ' ' << span.from.epoch << ' ' << span.from.offset << ' ' << span.to.epoch << ' '
             << span.to.offset << '\n';
    return text.str();
}

base::Result<SyncTopics> load_sync_topics(const std::filesystem::path& data_dir) {
    auto text = io::read_file("state file", data_dir / kSyncTopicsFile, kSyncTopicsFileMax, io::Privacy::anyone);
    if (!text && text.error().code != base::ErrorCode::not_found) return tl::unexpected(text.error());
    return parse_sync_topics(text.value_or(""));
}

base::Status save_sync_topics(const std::filesystem::path& data_dir, const SyncTopics& topics) {
    return io::write_file_atomically("state file", data_dir / kSyncTopicsFile, sync_topics_text(topics), 0600,
                                     io::Durability::synced);
}

void add_sync_topic(SyncTopics& topics, const std::string& topic, wire::Position from) {
    const auto known = std::ranges::find(topics, topic, &services::topics::UnconfirmedTopic::topic);
    if (known != topics.end()) return void(known->span.to = wire::kBeyondAll);
    if (topics.size() >= kSyncTopicsMax) topics = merged_by_tenant(topics);
    topics.push_back({topic, {from, wire::kBeyondAll}});
}

}  // namespace grapevine::apps

#pragma once

// The file "sync.topics": the topics to which `grapevine sync` has published, and that no keeper has confirmed. A node
// does not know the topics of the events from before its start. Each line has the members of an UnconfirmedTopic:
//
//   TOPIC EPOCH OFFSET EPOCH OFFSET

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "services/topics/hand_over.hpp"

namespace grapevine::apps {

using SyncTopics = std::vector<services::topics::UnconfirmedTopic>;

inline constexpr std::size_t kSyncTopicsMax = 256;

// Skips the lines that do not begin with a topic or pattern.
[[nodiscard]] SyncTopics parse_sync_topics(std::string_view text);
[[nodiscard]] std::string sync_topics_text(const SyncTopics& topics);
base::Result<SyncTopics> load_sync_topics(const std::filesystem::path& data_dir);
base::Status save_sync_topics(const std::filesystem::path& data_dir, const SyncTopics& topics);
// Records that the events from `from` on may be of this topic. If there are kSyncTopicsMax already, those of each
// tenant are merged into TENANT/**, which only a keeper of the whole tenant confirms.
void add_sync_topic(SyncTopics& topics, const std::string& topic, wire::Position from);

}  // namespace grapevine::apps

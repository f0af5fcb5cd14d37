#pragma once

// The file "sync.topics": the topics to which `grapevine sync` has published, and that no keeper has confirmed. A node
// does not know the topics of the events from before its start. Each line has the members of an UnconfirmedTopic:
//
//   TOPIC EPOCH OFFSET EPOCH OFFSET

#include <filesystem>
#include <vector>

#include "services/topics/hand_over.hpp"

namespace grapevine::apps {

using SyncTopics = std::vector<services::topics::UnconfirmedTopic>;

base::Result<SyncTopics> load_sync_topics(const std::filesystem::path& data_dir);
base::Status save_sync_topics(const std::filesystem::path& data_dir, const SyncTopics& topics);
// Records that the events from `from` on may be of this topic. Beyond 256 topics, the oldest is forgotten.
void add_sync_topic(SyncTopics& topics, const std::string& topic, wire::Position from);

}  // namespace grapevine::apps

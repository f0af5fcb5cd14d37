#pragma once

// Says where the newest batch of each topic of one log is stored. The store fills it, file by file (store.hpp, rule 9).

#include <compare>
#include <list>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "services/topics/wire/event_files.hpp"

namespace grapevine::services::topics {

struct LogFile {
    enum class Kind : std::uint8_t { compacted, stale, segment };  // A later kind has more topics of one batch.
    Kind kind = Kind::segment;
    std::uint64_t serial = 0;

    [[nodiscard]] static LogFile of(const wire::SegmentName& name);
    [[nodiscard]] bool is_retained() const { return kind != Kind::segment; }  // One of Log::retained.
    friend auto operator<=>(const LogFile&, const LogFile&) = default;
};

class TopicIndex {
public:
    struct Entry {
        LogFile file;
        wire::BatchPlace place;
        const base::Bytes* ticket = nullptr;
    };

    // Does nothing if the topic has a newer batch.
    void add(std::string_view topic, LogFile file, const wire::BatchPlace& place, base::ByteView ticket);
    void remove(LogFile file);

    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] const Entry* find(std::string_view topic) const;
    // The oldest batch that ends after `after`, not after `until`, and is the newest of a topic that matches; or null.
    [[nodiscard]] const Entry* next(wire::Position after, wire::Position until, const wire::Patterns& patterns) const;

    std::set<LogFile> files;  // Those that have been added whole, or are added as they grow.
    bool is_crowded = false;  // There are too many topics, so it has only those of the retained batches.

private:
    using Entries = std::map<std::string, Entry, std::less<>>;
    Entries entries_;
    std::map<std::pair<wire::Position, std::string_view>, const Entry*> by_end_;
    std::map<LogFile, std::list<base::Bytes>> tickets_;
};

}  // namespace grapevine::services::topics

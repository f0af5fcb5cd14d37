#pragma once

// Merges batches of one log, so that only the newest one of each topic is left, as Kafka's log compaction does. A
// batch keeps its signature, and loses the bodies of topics that have a newer one.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "services/topics/log.hpp"

namespace grapevine::services::topics {

class Compaction {
public:
    explicit Compaction(wire::LogId log) : log_(std::move(log)) {}

    // Makes add() take the topics of this batch, whatever its patterns are.
    void expect(const wire::Batch& batch);
    // Takes the topics that it has already or expects, and those that match `patterns`. `source` is for uses().
    // Returns whether the batch is now the newest of a topic.
    bool add(wire::Batch batch, base::ByteView ticket, std::span<const std::string> patterns, std::uint64_t source);
    // Drops the oldest batches until the rest is within both limits. Returns the end of the last one, if any.
    std::optional<wire::Position> limit(std::uint64_t bytes_max, std::size_t topics_max);

    [[nodiscard]] std::size_t topics() const { return topics_.size(); }
    [[nodiscard]] bool is_within(std::span<const std::string> patterns) const;
    [[nodiscard]] bool uses(std::uint64_t source) const;
    [[nodiscard]] wire::Retained summary() const;
    [[nodiscard]] base::Bytes file() const;

private:
    struct Part : RetainedBatch {
        std::size_t topics = 0;  // Of which it is the newest.
        std::set<std::uint64_t> sources{};
    };
    using Parts = std::map<wire::Position, Part>;  // By their ends.

    void store(Part& part, const wire::Batch& batch);
    [[nodiscard]] base::Bytes newest_of(const wire::Batch& batch) const;
    void remove(Parts::iterator part);

    wire::LogId log_;
    Parts parts_;
    std::map<std::string, wire::Position, std::less<>> topics_;
    std::set<std::string, std::less<>> expected_;
    std::uint64_t bytes_ = 0;
};

}  // namespace grapevine::services::topics

#include "services/topics/compaction.hpp"

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"

namespace grapevine::services::topics {

base::Bytes Compaction::newest_of(const wire::Batch& batch) const {
    return wire::filtered_by(batch, [&](std::string_view topic) {
        const auto found = topics_.find(topic);
        return found != topics_.end() && found->second == batch.end();
    });
}

void Compaction::store(Part& part, const wire::Batch& batch) {
    bytes_ -= part.bytes.size();
    part.bytes = newest_of(batch);
    bytes_ += part.bytes.size();
}

void Compaction::remove(Parts::iterator part) {
    bytes_ -= part->second.bytes.size();
    parts_.erase(part);
}

void Compaction::expect(const wire::Batch& batch) {
    for (const wire::BatchSection& section : batch.sections)
        expected_.emplace(section.topic);
}

bool Compaction::add(wire::Batch batch, base::ByteView ticket, std::span<const std::string> patterns,
                     std::uint64_t source) {
    std::size_t topics = 0;
    for (const wire::BatchSection& section : batch.sections) {
        if (section.body.empty()) continue;
        const auto found = topics_.find(section.topic);
        const bool is_taken = found != topics_.end()
                                  ? found->second < batch.end()
                                  : wire::covers(patterns, section.topic) || expected_.contains(section.topic);
        if (!is_taken) continue;
        if (found != topics_.end())
            if (const auto older = parts_.find(found->second); --older->second.topics == 0) remove(older);
        topics_.insert_or_assign(std::string(section.topic), batch.end());
        ++topics;
    }
    if (topics == 0) return false;
    Part& part = parts_[batch.end()];
    // Another copy of this batch may have had other topics.
    if (const auto other = wire::read_batch(log_, part.bytes); other && other->sections.size() == batch.sections.size())
        for (std::size_t i = 0; i < batch.sections.size(); ++i)
            if (batch.sections[i].body.empty()) batch.sections[i] = other->sections[i];
    part.ticket.assign(ticket.begin(), ticket.end());
    part.topics += topics;
    part.sources.insert(source);
    store(part, batch);
    return true;
}

bool Compaction::is_within(std::span<const std::string> patterns) const {
    return std::ranges::all_of(topics_, [&](const auto& entry) { return wire::covers(patterns, entry.first); });
}

bool Compaction::uses(std::uint64_t source) const {
    return std::ranges::any_of(parts_, [&](const auto& entry) { return entry.second.sources.contains(source); });
}

std::optional<wire::Position> Compaction::limit(std::uint64_t bytes_max, std::size_t topics_max) {
    if (bytes_ > bytes_max)
        for (auto& [end, part] : parts_)
            store(part, *wire::read_batch(log_, part.bytes));
    std::optional<wire::Position> dropped;
    for (std::size_t topics = topics_.size(); bytes_ > bytes_max || topics > topics_max; remove(parts_.begin())) {
        topics -= parts_.begin()->second.topics;
        dropped = parts_.begin()->first;
    }
    if (dropped) std::erase_if(topics_, [&](const auto& entry) { return entry.second <= *dropped; });
    return dropped;
}

wire::Retained Compaction::summary() const {
    wire::Retained summary;
    for (const auto& [topic, end] : topics_) {
        wire::Writer out;
        wire::write(out, end);
        out.text(topic);
        summary = {std::max(summary.end, end), summary.sum + base::siphash({}, out.take())};
    }
    return summary;
}

base::Bytes Compaction::file() const {
    base::Bytes out;
    base::ByteView ticket;
    for (const auto& [end, part] : parts_) {
        if (!std::ranges::equal(std::exchange(ticket, part.ticket), part.ticket))
            wire::append_record(out, log_, wire::RecordKind::ticket, 0, ticket);
        wire::append_record(out, log_, wire::RecordKind::batch, 0, newest_of(*wire::read_batch(log_, part.bytes)));
    }
    return out;
}

}  // namespace grapevine::services::topics

#include "tools/sim/disk.hpp"

#include <iterator>

#include "services/topics/wire/event_files.hpp"

namespace grapevine::sim {

namespace {

template <typename Files>
std::string damage_one_of(Files& files, base::Rng& rng) {
    if (files.empty()) return "";
    const auto file = std::next(files.begin(), static_cast<std::ptrdiff_t>(rng.index(files.size())));
    const std::string name = file->first;
    auto& content = file->second;
    if (content.empty() || rng.chance(0.3)) {
        files.erase(file);
        return name + " is lost";
    }
    const std::size_t at = rng.index(content.size());
    if (rng.chance(0.5)) {
        content.resize(at);
        return name + " is cut short";
    }
    content[at] ^= 1;
    return name + " has a flipped bit";
}

}  // namespace

base::Error Disk::refuse(const std::string& subject) {
    ++writes_refused;
    return {base::ErrorCode::exhausted, subject + ": no space left on device"};
}

base::Status Disk::write(stack::FileName file, std::string_view content, stack::Survives survives) {
    if (is_full) return tl::unexpected(refuse(subject(file)));
    if (survives == stack::Survives::crash) unsynced_.emplace(file.name);
    return MemoryFiles::write(file, content, survives);
}

services::topics::DiskResult Disk::execute(const services::topics::DiskOp& op) {
    if (is_full && !op.data.empty()) return {op.number, refuse(op.path)};
    return logs_.execute(op);
}

void Disk::lose_power(base::Rng& rng) {
    for (const std::string& name : std::exchange(unsynced_, {}))
        if (contents.contains(name) && rng.chance(0.3)) contents[name].resize(rng.index(contents[name].size() + 1));
}

std::string Disk::damage_small_file(base::Rng& rng) {
    return damage_one_of(contents, rng);
}

std::string Disk::damage_event_file(base::Rng& rng) {
    return damage_one_of(logs_.files, rng);
}

void Disk::wipe_events() {
    std::erase_if(logs_.files, [](const auto& file) { return file.first.find('/') != std::string::npos; });
}

std::set<EventId> Disk::events() const {
    std::set<EventId> all;
    for (const auto& [path, bytes] : logs_.files) {
        const auto name = wire::parse_segment_path(path);
        for (base::ByteView rest = bytes; name && !rest.empty();) {
            const wire::ScannedRecord record = wire::scan_record(name->first, rest, rest.size());
            rest = rest.subspan(record.bytes);
            const auto batch = wire::read_batch(name->first, record.content);
            if (!batch || !wire::is_authentic(*batch)) continue;
            for (std::uint32_t i = 0; i < batch->count; ++i)
                all.insert({batch->log.publisher, {batch->first.epoch, batch->first.offset + i}});
        }
    }
    return all;
}

}  // namespace grapevine::sim

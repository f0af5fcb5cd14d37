#include "host/stack/state/copied_files.hpp"

#include <algorithm>
#include <array>

#include "base/wire/checksummed.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "services/admission/store.hpp"

namespace grapevine::stack {

namespace {

constexpr std::array kCopied{std::string_view(kTicketFile), kTrustFile.name,
                             services::kRosterStore,        services::kRecordsStore,
                             services::kInvitationsStore,   services::kRestoredStore};

bool has_copy(std::string_view name) {
    return std::ranges::count(kCopied, name) > 0;
}

bool is_intact(std::string_view name, std::string_view content) {
    if (name == kTrustFile.name) return decode_trust(name, content).has_value();
    if (name == services::kRestoredStore)
        return content == services::kCatchingUpMark || content == services::kCaughtUpMark;
    if (name != kTicketFile) return wire::behind_checksum(base::as_bytes(content)).has_value();
    const auto ticket = wire::parse_admission_text(content);
    return ticket && wire::open_ticket(ticket->envelope);
}

enum class Condition : std::uint8_t { intact, damaged, missing, unreadable };

struct Inspected {
    Condition condition;
    std::string content{};
};

Inspected inspect(const Files& files, std::string_view name) {
    auto content = files.read({"file", name}, kStoredBytesMax);
    if (!content)
        return {content.error().code == base::ErrorCode::not_found ? Condition::missing : Condition::unreadable};
    const Condition condition = is_intact(original_of(name), *content) ? Condition::intact : Condition::damaged;
    return {condition, std::move(*content)};
}

// A file that cannot be read may be newer than its copy, so the reader gets its error.
bool needs_copy(Condition first) {
    return first == Condition::damaged || first == Condition::missing;
}

}  // namespace

std::string copy_of(std::string_view name) {
    return std::string(name) + ".copy";
}

std::string_view original_of(std::string_view name) {
    const auto* const found = std::ranges::find(kCopied, name, copy_of);
    return found != kCopied.end() ? *found : name;
}

std::string file_to_read(const Files& files, std::string_view name) {
    const bool uses_copy = has_copy(name) && needs_copy(inspect(files, name).condition) &&
                           inspect(files, copy_of(name)).condition != Condition::missing;
    return uses_copy ? copy_of(name) : std::string(name);
}

base::Status write_with_copy(Files& files, FileName file, std::string_view content) {
    base::Status written = files.write(file, content, Survives::power_cut);
    if (!written || !has_copy(file.name)) return written;
    return files.write({file.kind, copy_of(file.name)}, content, Survives::power_cut);
}

// A copy that is only older or missing is no damage: a crash between the two writes, or a restore, leaves one.
void repair_copies(Files& files, const Warn& warn) {
    for (const std::string_view name : kCopied) {
        const Inspected first = inspect(files, name), copy = inspect(files, copy_of(name));
        const bool uses_copy = needs_copy(first.condition);
        const Inspected& good = uses_copy ? copy : first;
        if (good.condition != Condition::intact || first.content == copy.content) continue;
        const std::string bad = uses_copy ? std::string(name) : copy_of(name);
        const base::Status repaired = files.write({"file", bad}, good.content, Survives::power_cut);
        if (!repaired) warn(repaired.error().message + "; the file could not be repaired");
        if (repaired && (uses_copy || copy.condition == Condition::damaged))
            warn(files.subject({"file", bad}) + ": was damaged or missing, and is repaired; check the disk");
    }
}

}  // namespace grapevine::stack

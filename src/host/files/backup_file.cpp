#include "host/files/backup_file.hpp"

#include <algorithm>

#include "base/blake3.hpp"
#include "base/wire/postcard.hpp"
#include "host/control/node_registry.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/state/copied_files.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/mesh_admission.hpp"
#include "services/admission/store.hpp"
#include "services/forward/saved_rules.hpp"
#include "services/topics/groups/group_table.hpp"

namespace grapevine::host {

namespace {

constexpr std::size_t kBackupFilesMax = 2 * services::kVisitsMax;
constexpr std::size_t kBackupNameMax = 128;

bool belongs_in_backup(std::string_view name) {
    using namespace services;
    constexpr std::string_view kNames[] = {"key",
                                           "settings.toml",
                                           "network",
                                           stack::kTrustFile.name,
                                           stack::kTicketFile,
                                           forward::kRulesFile,
                                           kCertificateStore,
                                           kRosterStore,
                                           kRecordsStore,
                                           kClockStore,
                                           topics::kGroupsFile};
    constexpr std::string_view kVisit = "visit-", kAuthority = ".authority";
    if (name.starts_with(kVisit) && wire::parse_name("", name.substr(kVisit.size()))) return true;
    if (name.ends_with(kAuthority))
        return wire::parse_name("", io::original_name(name.substr(0, name.size() - kAuthority.size()))).has_value();
    return std::ranges::count(kNames, name) > 0;
}

// A stopped node has no record, but an issuer's roster has its own addresses.
std::vector<wire::TransportAddr> last_addrs(const DirectoryFiles& files, const base::EndpointId& id) {
    const auto record =
        decode_record<NodeRecord>(files.read({"state file", "node.json"}, kRecordBytesMax).value_or(""));
    if (const auto running = wire::parse_ticket(record ? record->ticket : "")) return running->addrs;
    const auto roster =
        admission::Roster::decode(stack::read_stored(files, services::kRosterStore).value_or(base::Bytes()));
    const admission::RosterEntry* own = roster ? roster->find(id) : nullptr;
    return own != nullptr ? own->addrs : std::vector<wire::TransportAddr>();
}

}  // namespace

std::string encode_backup(const Backup& backup) {
    wire::Writer out;
    out.raw(base::as_bytes(kBackupHeading));
    out.bytes(wire::encode(backup.node));
    out.varint(backup.files.size());
    for (const auto& [name, content] : backup.files) {
        out.text(name);
        out.text(content);
    }
    const base::Bytes body = out.take();
    return base::to_text(body) + base::to_text(base::blake3(body));
}

base::Result<Backup> decode_backup(std::string_view subject, std::string_view text) {
    constexpr std::size_t kHashBytes = 32;
    if (!text.starts_with(kBackupHeading))
        return base::invalid(std::string(subject) + ": is not a backup made by 'grapevine backup'");
    const std::string_view body =
        text.substr(0, std::max(text.size(), kBackupHeading.size() + kHashBytes) - kHashBytes);
    if (text.substr(body.size()) != base::to_text(base::blake3(base::as_bytes(body))))
        return base::invalid(std::string(subject) + ": is damaged or cut short: its checksum is wrong");
    wire::Reader in(subject, base::as_bytes(body.substr(kBackupHeading.size())));
    Backup backup{wire::decode_endpoint_addr(in.bytes("node", kBackupMax)).value_or(wire::EndpointAddr{}), {}};
    for (std::size_t left = in.count("files", kBackupFilesMax); left > 0 && in.ok(); --left) {
        const std::string name = base::to_text(in.bytes("name", kBackupNameMax));
        if (!belongs_in_backup(name)) in.fail("name", "is not that of a node's file");
        backup.files[name] = base::to_text(in.bytes("content", kBackupMax));
    }
    if (!backup.files.contains("key")) in.fail("files", "has no key");
    return in.finish(std::move(backup));
}

base::Result<Backup> make_backup(const std::filesystem::path& data_dir) {
    const auto key = io::read_key_file(data_dir / "key");
    if (!key) return tl::unexpected(key.error());
    const DirectoryFiles files(data_dir);
    Backup backup{{key->id(), last_addrs(files, key->id())}, {}};
    for (const std::string& found : files.names()) {
        const std::string name(stack::original_of(found));
        if (!belongs_in_backup(name) || backup.files.contains(name)) continue;
        auto content = files.read({"file", stack::file_to_read(files, name)}, kBackupMax / 4);
        if (!content) return tl::unexpected(content.error());
        backup.files[name] = std::move(*content);
    }
    return backup;
}

// The mark comes first, so that no crash leaves old state without it.
base::Status restore_backup(const Backup& backup, const std::filesystem::path& data_dir) {
    DirectoryFiles files(data_dir);
    base::Status written =
        stack::write_stored(files, services::kRestoredStore, base::as_bytes(services::kCatchingUpMark));
    for (auto [name, content] : backup.files) {
        if (name == services::topics::kGroupsFile)
            content = base::to_text(wire::restored_group_file(base::as_bytes(content)));
        if (written) written = files.write({"file", name}, content, stack::Survives::power_cut);
    }
    if (written) return {};
    for (const auto& [name, content] : backup.files)
        io::remove_file(data_dir / name);
    io::remove_file(data_dir / services::kRestoredStore);
    io::remove_file(data_dir / stack::copy_of(services::kRestoredStore));
    return written;
}

}  // namespace grapevine::host

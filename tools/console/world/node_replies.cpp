#include "tools/console/world/node_replies.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include <boost/json/array.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/utf8.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

constexpr std::uint64_t kAgeMsMax = 30ULL * 24 * 3600 * 1000;
constexpr std::uint64_t kUnixSMax = 1ULL << 40U;
constexpr std::size_t kNameShownMax = 256;

const json::array* list_of(const json::object& object, std::string_view name) {
    const json::value* value = object.if_contains(name);
    return value != nullptr ? value->if_array() : nullptr;
}

std::vector<std::string> texts_of(const json::object& object, std::string_view name) {
    std::vector<std::string> out = base::texts_in(object, name);
    out.resize(std::min(out.size(), kIdsOfRowMax));
    return out;
}

std::vector<base::EndpointId> ids_of(const json::object& object, std::string_view name) {
    std::vector<base::EndpointId> out;
    for (const std::string& text : texts_of(object, name))
        if (const auto id = base::EndpointId::parse(text)) out.push_back(*id);
    return out;
}

std::uint32_t small_number(const json::object& object, std::string_view name) {
    return static_cast<std::uint32_t>(
        std::min<std::uint64_t>(base::number_in(object, name), std::numeric_limits<std::uint32_t>::max()));
}

Load load_of(const json::object& object) {
    return {small_number(object, "cpu_millicores"), small_number(object, "cpu_budget_millicores"),
            small_number(object, "memory_kib"), small_number(object, "memory_budget_kib")};
}

KnownVia via_of(std::string_view text) {
    return text == "self"    ? KnownVia::self
           : text == "sync"  ? KnownVia::sync
           : text == "watch" ? KnownVia::watch
                             : KnownVia::gossip;
}

base::Result<DirectoryRow> decode_row(const json::value& value, base::TimePoint now) {
    const json::object* object = value.if_object();
    const auto id = object != nullptr
                        ? base::EndpointId::parse(base::text_in(*object, "id"))
                        : base::Result<base::EndpointId>(base::invalid("directory: a row is not an object"));
    if (!id) return tl::unexpected(id.error());
    DirectoryRow row;
    row.id = *id;
    Digest& digest = row.digest;
    digest.name = base::text_in(*object, "name");
    digest.mesh = base::text_in(*object, "mesh");
    digest.type = base::text_in(*object, "type");
    if (digest.name.empty() || digest.mesh.empty())
        return base::invalid("directory: the row of " + id->short_hex() + " has no name or no mesh");
    digest.addrs = texts_of(*object, "addrs");
    digest.neighbors = ids_of(*object, "neighbors");
    digest.load = load_of(*object);
    digest.sequence = base::number_in(*object, "sequence");
    digest.started_unix_ms = base::number_in(*object, "started_unix_ms");
    digest.messages_sent = base::number_in(*object, "messages_sent");
    digest.messages_received = base::number_in(*object, "messages_received");
    digest.heard = now - std::chrono::milliseconds(std::min(base::number_in(*object, "age_ms"), kAgeMsMax));
    digest.via = via_of(base::text_in(*object, "known_via"));
    digest.host = base::text_in(*object, "host");
    digest.version = base::text_in(*object, "version");
    digest.services = texts_of(*object, "services");
    row.is_issuer = base::flag_in(*object, "is_issuer");
    row.suspected_by = ids_of(*object, "suspected_by");
    return row;
}

std::optional<LinkPath> path_of(const json::object& neighbor) {
    constexpr std::string_view kRelay = "relay ";
    const std::string remote = base::text_in(neighbor, "remote");
    if (remote.empty()) return std::nullopt;
    return LinkPath{remote.starts_with(kRelay) ? base::printable(remote.substr(kRelay.size()), kIssueTextMax) : "",
                    std::min(base::number_in(neighbor, "rtt_us"), kAgeMsMax)};
}

using Kind = MeshEvent::Kind;
constexpr std::array<std::pair<std::string_view, Kind>, 14> kKinds{{{"joined", Kind::joined},
                                                                    {"left", Kind::left},
                                                                    {"died", Kind::died},
                                                                    {"stale", Kind::stale},
                                                                    {"expelled", Kind::expelled},
                                                                    {"unlisted", Kind::unlisted},
                                                                    {"suspected", Kind::suspected},
                                                                    {"refuted", Kind::refuted},
                                                                    {"neighbor_up", Kind::neighbor_up},
                                                                    {"neighbor_down", Kind::neighbor_down},
                                                                    {"mesh_appeared", Kind::mesh_appeared},
                                                                    {"mesh_gone", Kind::mesh_gone},
                                                                    {"invariant_broken", Kind::invariant_broken},
                                                                    {"invariant_kept", Kind::invariant_kept}}};

std::string invariant_text(const json::object& object, Kind kind) {
    const std::string invariant = base::text_in(object, "invariant");
    return kind == Kind::invariant_kept
               ? "the invariant of '" + base::text_in(object, "kind") + "' is kept again: " + invariant
               : std::to_string(base::number_in(object, "alive")) + " '" + base::text_in(object, "kind") +
                     "', allowed " + std::to_string(base::number_in(object, "limit")) + ": " + invariant;
}

}  // namespace

base::Result<std::vector<DirectoryRow>> decode_directory(std::string_view line, base::TimePoint now) {
    const auto object = base::parse_json_object("directory", line);
    if (!object) return tl::unexpected(object.error());
    const json::array* nodes = list_of(*object, "nodes");
    if (nodes == nullptr) return base::fail("directory: no 'nodes' in the answer");
    if (nodes->size() > kRowsOfAnswerMax) {
        return base::fail(base::ErrorCode::exhausted,
                          "directory: more than " + std::to_string(kRowsOfAnswerMax) + " rows");
    }
    std::vector<DirectoryRow> out;
    out.reserve(nodes->size());
    for (const json::value& value : *nodes) {
        auto row = decode_row(value, now);
        if (!row) return tl::unexpected(row.error());
        out.push_back(std::move(*row));
    }
    return out;
}

base::Result<std::vector<RosterRow>> decode_roster(std::string_view line) {
    const auto object = base::parse_json_object("members", line);
    const json::array* members = object ? list_of(*object, "members") : nullptr;
    if (members == nullptr || members->size() > kRowsOfAnswerMax)
        return base::fail("members: no list of at most 16384 in the answer");
    std::vector<RosterRow> out;
    for (const json::object* row : base::objects_in(*object, "members")) {
        const auto id = base::EndpointId::parse(base::text_in(*row, "id"));
        if (!id) return tl::unexpected(id.error());
        const std::string state = base::text_in(*row, "state");
        if (state == "removed" || !base::flag_in(*row, "is_renewed")) continue;
        const auto name = [&](std::string_view member) {
            return base::printable(base::text_in(*row, member), kNameShownMax);
        };
        out.push_back({*id, name("name"), name("host"), name("type"), state == "away",
                       base::flag_in(*row, "is_ephemeral"),
                       std::min(base::number_in(*row, "last_seen_unix_s"), kUnixSMax) * 1000});
    }
    return out;
}

Profile decode_profile(std::string_view line, std::span<const NeighborFact> neighbors) {
    const json::object status = base::parse_json_object("status", line).value_or(json::object());
    Profile profile;
    for (const std::string& pattern : texts_of(status, "keeps"))
        profile.keeps.push_back(base::printable(pattern, kNameShownMax));
    if (const json::value* udp = status.if_contains("udp"); udp != nullptr && udp->is_bool())
        profile.has_udp = udp->get_bool();
    for (const NeighborFact& neighbor : neighbors)
        if (neighbor.path) ++(neighbor.path->relay.empty() ? profile.direct : profile.relayed);
    return profile;
}

base::Result<std::vector<NeighborFact>> decode_neighbors(std::string_view line) {
    const auto object = base::parse_json_object("status", line);
    if (!object) return tl::unexpected(object.error());
    const json::array* list = list_of(*object, "neighbors");
    if (list == nullptr) return base::fail("status: no 'neighbors' in the answer");
    std::vector<NeighborFact> out;
    for (std::size_t i = 0; i < list->size() && out.size() < kIdsOfRowMax; ++i) {
        const json::object* row = (*list)[i].if_object();
        const auto id = row != nullptr
                            ? base::EndpointId::parse(base::text_in(*row, "id"))
                            : base::Result<base::EndpointId>(base::invalid("status: a neighbour is not an object"));
        if (!id) return tl::unexpected(id.error());
        out.push_back({*id, base::flag_in(*row, "eager"), path_of(*row)});
    }
    return out;
}

base::Result<std::vector<IssueFact>> decode_issues(std::string_view line) {
    const auto object = base::parse_json_object("status", line);
    if (!object) return tl::unexpected(object.error());
    std::vector<IssueFact> out;
    const json::object* health = base::object_in(*object, "health");
    const json::array* list = health != nullptr ? list_of(*health, "issues") : nullptr;
    for (std::size_t i = 0; list != nullptr && i < list->size() && out.size() < kIssuesOfAnswerMax; ++i) {
        const json::object* row = (*list)[i].if_object();
        const std::string code = row != nullptr ? base::text_in(*row, "code") : "";
        if (code.empty()) return base::invalid("status: an issue has no code");
        IssueFact& issue = out.emplace_back();
        issue.code = base::printable(code);
        std::ranges::replace(issue.code, ':', '_');  // It would end the kind in an alert's key.
        issue.subject = base::printable(base::text_in(*row, "subject"), kIssueTextMax);
        issue.severity = base::string_member(*row, "severity") == "critical" ? Severity::critical : Severity::warning;
        issue.text = base::text_in(*row, "text").substr(0, kIssueTextMax);
    }
    return out;
}

std::optional<LoadFact> decode_load(std::string_view line) {
    const auto object = base::parse_json_object("status", line);
    const json::object* load = object ? base::object_in(*object, "load") : nullptr;
    const json::object* counters = object ? base::object_in(*object, "counters") : nullptr;
    if (load == nullptr || counters == nullptr) return std::nullopt;
    const LoadFact out{load_of(*load), base::number_in(*counters, "gossip.payload_sent"),
                       base::number_in(*counters, "gossip.payload_received")};
    return out.load.memory_kib == 0 ? std::nullopt : std::optional(out);  // It has not measured yet.
}

std::optional<MeshEvent> decode_event(const json::object& object) {
    const std::string word = base::text_in(object, base::text_in(object, "event") == "watched" ? "change" : "event");
    const auto found = std::find_if(kKinds.begin(), kKinds.end(), [&](const auto& kind) { return kind.first == word; });
    if (found == kKinds.end()) return std::nullopt;
    MeshEvent out;
    out.kind = found->second;
    out.name = base::text_in(object, "name");
    if (out.kind == Kind::invariant_broken || out.kind == Kind::invariant_kept) {
        out.name = base::text_in(object, "kind");
        out.detail = base::cut_utf8(invariant_text(object, out.kind), kIssueTextMax);
        return out;
    }
    if (out.kind == Kind::mesh_appeared || out.kind == Kind::mesh_gone) {
        out.detail = base::text_in(object, "mesh");
        return out;
    }
    const auto id = base::EndpointId::parse(base::text_in(object, "id"));
    if (!id) return std::nullopt;
    out.id = *id;
    out.who = ids_of(object, "accusers");
    if (const auto accuser = base::EndpointId::parse(base::text_in(object, "accuser"))) out.who = {*accuser};
    out.detail = base::text_in(object, "reason");
    return out;
}

}  // namespace grapevine::console

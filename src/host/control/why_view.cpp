#include "host/control/why_view.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "host/control/fabric_views.hpp"
#include "host/control/health_view.hpp"
#include "host/control/json.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/why.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

constexpr std::size_t kFitsAsked = 8;

std::string seconds_text(base::Duration duration) {
    const std::int64_t ms = base::in_ms(duration);
    return ms < 1000 ? std::to_string(ms) + " ms" : lasted_text(duration);
}

json::array names_of(const Host& host, const std::vector<base::EndpointId>& ids) {
    return array_of(ids, [&](const base::EndpointId& id) { return name_anywhere(host, id); });
}

std::string list_of(const Host& host, const std::vector<base::EndpointId>& ids) {
    std::string out;
    for (const base::EndpointId& id : ids)
        out += (out.empty() ? "" : ", ") + name_anywhere(host, id);
    return out;
}

std::string_view purpose_of(std::string_view alpn) {
    if (alpn == wire::kGossipAlpn) return "gossip";
    return alpn == wire::kMeshAlpn ? "session" : alpn;
}

std::string_view source_of(paths::AddressSource source) {
    switch (source) {
        case paths::AddressSource::observed: return "observed";
        case paths::AddressSource::directory: return "directory";
        case paths::AddressSource::ticket: return "ticket";
        case paths::AddressSource::remembered: return "remembered";
        case paths::AddressSource::peer_data: return "peer_data";
        case paths::AddressSource::found: return "found";
        case paths::AddressSource::count_: break;
    }
    return "unknown";
}

// A caveat on a member's reported death. An isolated node cannot tell dead peers from a failure of its own network.
std::string doubt_of(const Host& host, const stack::HistoryEvent& end) {
    const bool is_certain = end.kind == stack::HistoryKind::left || end.kind == stack::HistoryKind::expelled;
    if (is_certain) return {};
    if (!host.stack().node().mesh_neighbors().empty()) {
        const bool lacks_relay = std::ranges::count(host.health().issues(), telemetry::HealthCode::relay_unreachable,
                                                    &telemetry::HealthIssue::code) > 0;
        return lacks_relay ? " (a relay is unreachable, so it may only be cut off)" : "";
    }
    return " (this node has no neighbour left, so it may be cut off itself: see grapevine netcheck)";
}

std::string ending_of(const Host& host, const stack::Why& why) {
    const stack::HistoryEvent* event = why.history ? stack::last_end(*why.history) : nullptr;
    if (event == nullptr) return "a member once";
    std::string out = event->text;
    if (!event->who.empty()) out += "; accused by " + list_of(host, event->who);
    return out + ", " + seconds_text(host.now() - event->last) + " ago" + doubt_of(host, *event);
}

// A shorter description of how the member departed, for the sender of a message to it.
std::string shorter_ending_of(const Host& host, const stack::Why& why) {
    const stack::HistoryEvent* event = why.history ? stack::last_end(*why.history) : nullptr;
    if (why.acquaintance != stack::Acquaintance::gone || event == nullptr) return {};
    const bool is_any = !why.id || (why.asked != why.name && why.asked != why.id->hex());
    const std::string ago = ' ' + seconds_text(host.now() - event->last) + " ago";
    const std::string who = is_any ? "the last one, " + base::printable(why.name) + ',' : "it";
    switch (event->kind) {
        case stack::HistoryKind::left: return who + " left" + ago;
        case stack::HistoryKind::died: return who + " died" + ago + doubt_of(host, *event);
        case stack::HistoryKind::expelled: return who + " was put out of the mesh" + ago;
        default:
            return who + " was forgotten" + ago + ", since nothing was heard of it for too long" +
                   doubt_of(host, *event);
    }
}

std::string connection_text(const stack::Why& why) {
    const auto up = std::find_if(why.connections.begin(), why.connections.end(),
                                 [](const stack::WhyConnection& one) { return one.seen.up; });
    if (up == why.connections.end()) return why.connections.empty() ? "not connected" : "being dialled";
    const bool is_doubted =
        std::ranges::any_of(why.paths, [](const auto& path) { return path.row.is_active && path.row.is_doubted; });
    return (is_doubted ? "waiting for an answer over " : "connected over ") + up->remote_text + ", last packet " +
           seconds_text(up->silence) + " ago";
}

// Appends the obstacle, if any, to `text`.
std::string with_obstacle(std::string text, const stack::Why& why) {
    const std::string obstacle = stack::text_of(why.obstacle);
    return obstacle.empty() ? text : std::move(text) + "; " + obstacle;
}

// A one-sentence summary.
std::string verdict_of(const Host& host, const stack::Why& why) {
    switch (why.acquaintance) {
        case stack::Acquaintance::self: return "this is the node that was asked";
        case stack::Acquaintance::member:
            if (!why.row->suspected_by.empty()) {
                return "suspected by " + list_of(host, why.row->suspected_by) + "; its last digest is " +
                       seconds_text(why.row->age) + " old; " + connection_text(why);
            }
            if (why.row->is_cut_off) return "cut off: no chain of neighbours leads to it; " + connection_text(why);
            return "a member; its last digest is " + seconds_text(why.row->age) + " old; " + connection_text(why);
        case stack::Acquaintance::elsewhere:
            return "a member of another mesh, as " +
                   (why.cache->via ? name_anywhere(host, *why.cache->via) : std::string("a gateway")) + " said " +
                   seconds_text(why.cache->as_of) + " ago; " + connection_text(why);
        case stack::Acquaintance::gone: return "not a member any more: " + ending_of(host, why);
        case stack::Acquaintance::met:
            return "not seen as a member since this node's start, but met; " + connection_text(why);
        case stack::Acquaintance::several:
            return "stands for " + std::to_string(why.fits.size()) + " nodes: " + list_of(host, why.fits);
        case stack::Acquaintance::unknown: break;
    }
    if (why.cache) {
        std::string verdict(fabric::name(why.cache->verdict));
        std::replace(verdict.begin(), verdict.end(), '_', ' ');
        return "not known here; a lookup of it ended " + seconds_text(why.cache->as_of) + " ago: " + verdict;
    }
    return why.history ? "not known here, but messages went to it" : "not heard of since this node's start";
}

json::object connection_object(const stack::WhyConnection& row, base::TimePoint now) {
    json::object out;
    out["for"] = purpose_of(row.seen.alpn);
    out["state"] = row.seen.up ? "up" : "dialling";
    out["origin"] = row.seen.origin == quic::Origin::outgoing ? "outgoing" : "incoming";
    out["since_ms"] = base::in_ms(now - row.seen.since);
    if (row.seen.up) {
        out["remote"] = row.remote_text;
        out["rtt_us"] = base::in_us(row.rtt);
        out["silence_ms"] = base::in_ms(row.silence);
        out["bytes_sent"] = row.bytes_sent;
        out["bytes_received"] = row.bytes_received;
        out["packets_lost"] = row.packets_lost;
    }
    return out;
}

json::object address_object(const stack::WhyAddress& row, base::TimePoint now) {
    json::object out;
    out["addr"] = text_of(row.candidate.addr);
    out["source"] = source_of(row.candidate.source);
    if (row.candidate.last_success) out["worked_ago_ms"] = base::in_ms(now - *row.candidate.last_success);
    if (row.tried) {
        out["tried_ago_ms"] = base::in_ms(now - row.tried->at);
        out["fate"] = stack::name(row.tried->fate);
    }
    // The peer may have dialled, or the path was found later.
    const bool has_answered = row.tried && row.tried->fate == stack::AddressFate::answered;
    const auto asked = row.path && row.path->is_active ? std::optional(now)
                       : row.path                      ? row.path->asked_at
                                                       : std::nullopt;
    if (!asked || has_answered || (row.tried && row.tried->at >= *asked)) return out;
    out["tried_ago_ms"] = base::in_ms(now - *asked);
    out["fate"] = row.path->is_active ? "in_use" : row.path->answered_at >= asked ? "answered" : "no_answer";
    return out;
}

json::array events_array(const Host& host, const stack::History& history) {
    json::array out;
    for (const stack::HistoryEvent& event : history.events) {
        json::object row;
        row["ago_ms"] = base::in_ms(host.now() - event.last);
        if (event.times > 1) {
            row["first_ago_ms"] = base::in_ms(host.now() - event.first);
            row["times"] = event.times;
        }
        row["kind"] = stack::name(event.kind);
        row["text"] = event.text;
        row["who"] = names_of(host, event.who);
        out.emplace_back(std::move(row));
    }
    return out;
}

// A path to a connected peer, and what is known of it.
json::object path_object(const stack::WhyPath& path, base::TimePoint now) {
    json::object out;
    out["remote"] = path.remote_text;
    out["active"] = path.row.is_active;
    out["in_doubt"] = path.row.is_doubted;
    if (path.is_predicted) out["predicted"] = true;
    if (path.row.rtt > base::Duration{}) out["rtt_us"] = base::in_us(path.row.rtt);
    if (path.row.answered_at) out["answered_ago_ms"] = base::in_ms(now - *path.row.answered_at);
    if (path.row.asked_at) out["asked_ago_ms"] = base::in_ms(now - *path.row.asked_at);
    return out;
}

// Shows a birthday-paradox traversal as an entry in the list of paths.
json::object guess_object(const paths::GuessRow& guess, base::TimePoint now) {
    json::object out;
    const std::string at = guess.peer_at.text();
    out["remote"] =
        guess.from_side_ports ? at + " from random ports" : "random ports of " + at.substr(0, at.rfind(':'));
    out["active"] = false;
    out["in_doubt"] = false;
    out["guess"] = paths::name(guess.state);
    out["asked"] = guess.sent;
    out["asked_ago_ms"] = base::in_ms(now - guess.begun_at);
    return out;
}

json::object known_object(const Host& host, const stack::KnownSince& known) {
    json::object out;
    out["ago_ms"] = base::in_ms(host.now() - known.at);
    out["via"] = known.via;
    if (known.told_by) out["told_by"] = name_anywhere(host, *known.told_by);
    return out;
}

json::object digest_object(const Host& host, const stack::DirectoryRow& row) {
    return {{"age_ms", base::in_ms(row.age)},
            {"sequence", row.sequence},
            {"started_unix_ms", row.started_unix_ms},
            {"known_via", row.known_via},
            {"neighbors", names_of(host, row.neighbors)},
            {"suspected_by", names_of(host, row.suspected_by)}};
}

void fill_history(json::object& out, const Host& host, const stack::History& history) {
    if (history.known) out["known"] = known_object(host, *history.known);
    out["events"] = events_array(host, history);
    out["forgotten"] = history.forgotten;
}

// If the name matches several nodes, describes the first one with an obstacle.
std::string obstacle_text(const Host& host, const stack::Why& why) {
    if (why.acquaintance != stack::Acquaintance::several) return stack::text_of(why.obstacle);
    for (std::size_t i = 0; i < std::min(why.fits.size(), kFitsAsked); ++i) {
        const stack::Why one = host.stack().why(why.fits[i].hex(), host.now());
        const std::string text = stack::text_of(one.obstacle);
        if (!text.empty()) return base::printable(one.name) + ": " + text;
    }
    return {};
}

}  // namespace

std::string why_not_reached(const Host& host, const std::string& name) {
    const stack::Why why = host.stack().why(name, host.now());
    const std::string ending = shorter_ending_of(host, why);
    if (!why.id && host.stack().node().is_joining()) return "this node has not joined its mesh: no seed has answered";
    return ending.empty() ? obstacle_text(host, why) : ending;
}

std::string why_not_delivered(const Host& host, const delivery::Finished& finished) {
    const bool is_unsent = finished.ending == delivery::Ending::deadline && finished.attempts == 0;
    const bool is_nowhere =
        finished.ending == delivery::Ending::no_such_node || finished.ending == delivery::Ending::unreachable;
    if (!is_unsent && !is_nowhere) return {};
    return why_not_reached(host, finished.peer ? finished.peer->hex() : finished.name);
}

std::string encode_why(const Host& host, const std::string& name) {
    const stack::Why why = host.stack().why(name, host.now());
    json::object answer;
    answer["ok"] = true;
    answer["by"] = host.stack().node().own_name();
    answer["asked"] = base::printable(name);
    answer["acquaintance"] = stack::name(why.acquaintance);
    answer["verdict"] = with_obstacle(verdict_of(host, why), why);
    answer["obstacle"] = stack::name(why.obstacle.kind);
    answer["name"] = base::printable(why.name);
    if (why.id) answer["id"] = why.id->hex();
    if (why.row) answer["digest"] = digest_object(host, *why.row);
    answer["neighbor"] = why.is_neighbor;
    answer["eager"] = why.is_eager;
    answer["connections"] =
        array_of(why.connections, [&](const stack::WhyConnection& row) { return connection_object(row, host.now()); });
    json::array paths = array_of(why.paths, [&](const stack::WhyPath& path) { return path_object(path, host.now()); });
    if (why.guess) paths.emplace_back(guess_object(*why.guess, host.now()));
    answer["paths"] = std::move(paths);
    answer["addresses"] =
        array_of(why.addresses, [&](const stack::WhyAddress& row) { return address_object(row, host.now()); });
    answer["fits"] = names_of(host, why.fits);
    if (why.history) fill_history(answer, host, *why.history);
    return json::serialize(answer);
}

}  // namespace grapevine::io

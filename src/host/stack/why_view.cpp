// Formats the answer to `grapevine why` as text and as JSON.

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/json.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "host/stack/stack_view.hpp"
#include "host/stack/why.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "services/admission/core/calendar.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

namespace json = boost::json;

constexpr std::size_t kFitsAsked = 8;

std::string seconds_text(base::Duration duration) {
    const std::int64_t ms = base::in_ms(duration);
    return ms < 1000 ? std::to_string(ms) + " ms" : lasted_text(duration);
}

json::array names_of(const StackView& view, const std::vector<base::EndpointId>& ids) {
    return base::array_of(ids, [&](const base::EndpointId& id) { return view.name_of(id); });
}

std::string list_of(const StackView& view, const std::vector<base::EndpointId>& ids) {
    return base::joined(ids, ", ", [&](const base::EndpointId& id) { return view.name_of(id); });
}

std::string_view protocol_label(std::string_view alpn) {
    if (alpn == wire::kGossipAlpn) return "gossip";
    return alpn == wire::kMeshAlpn ? "session" : alpn;
}

// A caveat on a member's reported death. An isolated node cannot tell dead peers from a failure of its own network.
std::string doubt_of(const StackView& view, const HistoryEvent& end) {
    const bool is_certain = end.kind == HistoryKind::left || end.kind == HistoryKind::expelled;
    if (is_certain) return {};
    if (!view.stack().node().mesh_neighbors().empty()) {
        const bool lacks_relay =
            std::ranges::count(view.health().issues(), telemetry::kRelayUnreachable, &telemetry::HealthIssue::code) > 0;
        return lacks_relay ? " (a relay is unreachable, so it may only be cut off)" : "";
    }
    return " (this node has no neighbour left, so it may be cut off itself: see grapevine debug netcheck)";
}

std::string ending_of(const StackView& view, const Why& why) {
    const HistoryEvent* event = why.history ? last_end(*why.history) : nullptr;
    if (event == nullptr) return "a member once";
    std::string out = event->text;
    if (!event->who.empty()) out += "; accused by " + list_of(view, event->who);
    return out + ", " + seconds_text(view.now() - event->last) + " ago" + doubt_of(view, *event);
}

// Appends the obstacle, if any, to `text`.
std::string with_obstacle(std::string text, const Why& why) {
    const std::string obstacle = text_of(why.obstacle);
    return obstacle.empty() ? text : std::move(text) + "; " + obstacle;
}

// A shorter description of how the member departed, for the sender of a message to it.
std::string shorter_ending_of(const StackView& view, const Why& why) {
    const bool is_any = !why.id || (why.asked != why.name && why.asked != why.id->hex());
    const std::string who = is_any ? "the last one, " + base::printable(why.name) + ',' : "it";
    if (why.acquaintance == Acquaintance::met && why.admitted_seen)
        return with_obstacle(who + " is admitted but away; this node last saw it at " +
                                 admission::utc_text(why.admitted_seen->unix_ms / 1000),
                             why);
    const HistoryEvent* event = why.history ? last_end(*why.history) : nullptr;
    if (why.acquaintance != Acquaintance::gone || event == nullptr) return {};
    const std::string ago = ' ' + seconds_text(view.now() - event->last) + " ago";
    switch (event->kind) {
        case HistoryKind::left: return who + " left" + ago;
        case HistoryKind::died: return who + " died" + ago + doubt_of(view, *event);
        case HistoryKind::expelled: return who + " was expelled from the mesh" + ago;
        default:
            return who + " was forgotten" + ago + ", since nothing was heard of it for too long" +
                   doubt_of(view, *event);
    }
}

std::string connection_text(const Why& why) {
    const auto up = std::find_if(why.connections.begin(), why.connections.end(),
                                 [](const WhyConnection& one) { return one.seen.up; });
    if (up == why.connections.end()) return why.connections.empty() ? "not connected" : "being dialled";
    const bool is_doubted =
        std::ranges::any_of(why.paths, [](const auto& path) { return path.row.is_active && path.row.is_doubted; });
    return (is_doubted ? "waiting for an answer over " : "connected over ") + up->remote_text + ", last packet " +
           seconds_text(up->silence) + " ago";
}

std::string contact_text(const StackView& view, const node::Contact& contact) {
    if (contact.is_attached()) return "a leaf of this node";
    const std::string when = seconds_text(view.now() - contact.known_at) + " ago";
    return contact.digest.is_leaf ? "a leaf of " + list_of(view, contact.parents) + ", as a search found " + when
                                  : "a member, as this leaf's parent said " + when;
}

// A one-sentence summary.
std::string verdict_of(const StackView& view, const Why& why) {
    switch (why.acquaintance) {
        case Acquaintance::self: return "this is the node that was asked";
        case Acquaintance::member:
            if (!why.row->suspected_by.empty()) {
                return "suspected by " + list_of(view, why.row->suspected_by) + "; its last digest is " +
                       seconds_text(why.row->age) + " old; " + connection_text(why);
            }
            if (why.row->is_cut_off) return "cut off: no chain of neighbours leads to it; " + connection_text(why);
            return "a member; its last digest is " + seconds_text(why.row->age) + " old; " + connection_text(why);
        case Acquaintance::contact: return contact_text(view, *why.contact) + "; " + connection_text(why);
        case Acquaintance::elsewhere:
            return "a member of another mesh, as " +
                   (why.cache->via ? view.name_of(*why.cache->via) : std::string("a gateway")) + " said " +
                   seconds_text(why.cache->as_of) + " ago; " + connection_text(why);
        case Acquaintance::gone: return "not a member any more: " + ending_of(view, why);
        case Acquaintance::met:
            if (why.admitted_seen)
                return "admitted, but not known to be present; this node last saw it at " +
                       admission::utc_text(why.admitted_seen->unix_ms / 1000) + "; " + connection_text(why);
            return "has been in contact with this node, but not as a member; " + connection_text(why);
        case Acquaintance::several:
            return "stands for " + std::to_string(why.fits.size()) + " nodes: " + list_of(view, why.fits);
        case Acquaintance::unknown: break;
    }
    if (why.cache) {
        std::string verdict(fabric::name(why.cache->verdict));
        std::replace(verdict.begin(), verdict.end(), '_', ' ');
        return "not known here; a lookup of it ended " + seconds_text(why.cache->as_of) + " ago: " + verdict;
    }
    if (const auto full = view.node().full_name(why.asked); !full) return full.error().message;
    return (why.history ? "not known here, but messages were addressed to it"
                        : "not heard of since this node's start") +
           view.suggestion_for(why.asked);
}

json::object connection_object(const WhyConnection& row, base::TimePoint now) {
    json::object out;
    out["for"] = protocol_label(row.seen.alpn);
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

json::object address_object(const WhyAddress& row, base::TimePoint now) {
    json::object out;
    out["addr"] = wire::addr_text(row.candidate.addr);
    out["source"] = name(row.candidate.source);
    if (row.candidate.last_success) out["worked_ago_ms"] = base::in_ms(now - *row.candidate.last_success);
    if (row.tried) {
        out["tried_ago_ms"] = base::in_ms(now - row.tried->at);
        out["fate"] = name(row.tried->fate);
    }
    // The path may be newer than our last dial: the peer dialled us, or a search found the path later.
    const bool has_answered = row.tried && row.tried->fate == AddressFate::answered;
    const auto asked = row.path && row.path->is_active ? std::optional(now)
                       : row.path                      ? row.path->asked_at
                                                       : std::nullopt;
    if (!asked || has_answered || (row.tried && row.tried->at >= *asked)) return out;
    out["tried_ago_ms"] = base::in_ms(now - *asked);
    out["fate"] = row.path->is_active ? "in_use" : row.path->answered_at >= asked ? "answered" : "no_answer";
    return out;
}

json::array events_array(const StackView& view, const History& history) {
    json::array out;
    for (const HistoryEvent& event : history.events) {
        json::object row;
        row["ago_ms"] = base::in_ms(view.now() - event.last);
        if (event.times > 1) {
            row["first_ago_ms"] = base::in_ms(view.now() - event.first);
            row["times"] = event.times;
        }
        row["kind"] = name(event.kind);
        row["text"] = event.text;
        row["who"] = names_of(view, event.who);
        out.emplace_back(std::move(row));
    }
    return out;
}

// A path to a connected peer, and what is known of it.
json::object path_object(const WhyPath& path, base::TimePoint now) {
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

json::object known_object(const StackView& view, const KnownSince& known) {
    json::object out;
    out["ago_ms"] = base::in_ms(view.now() - known.at);
    out["via"] = known.via;
    if (known.told_by) out["told_by"] = view.name_of(*known.told_by);
    return out;
}

json::object digest_object(const StackView& view, const DirectoryRow& row) {
    return {{"age_ms", base::in_ms(row.age)},
            {"sequence", row.sequence},
            {"started_unix_ms", row.started_unix_ms},
            {"known_via", row.known_via},
            {"neighbors", names_of(view, row.neighbors)},
            {"suspected_by", names_of(view, row.suspected_by)}};
}

void fill_history(json::object& out, const StackView& view, const History& history) {
    if (history.known) out["known"] = known_object(view, *history.known);
    out["events"] = events_array(view, history);
    out["forgotten"] = history.forgotten;
}

// If the name matches several nodes, describes the first one with an obstacle.
std::string obstacle_text(const StackView& view, const Why& why) {
    if (why.acquaintance != Acquaintance::several) return text_of(why.obstacle);
    for (std::size_t i = 0; i < std::min(why.fits.size(), kFitsAsked); ++i) {
        const Why one = view.stack().why(why.fits[i].hex(), view.now());
        const std::string text = text_of(one.obstacle);
        if (!text.empty()) return base::printable(one.name) + ": " + text;
    }
    return {};
}

}  // namespace

std::string StackView::why_not_reached(const std::string& name) const {
    const Why why = stack().why(name, now());
    const std::string ending = shorter_ending_of(*this, why);
    if (std::string own = why_shut_out(); !own.empty()) return own;
    if (!why.id && stack().node().is_joining()) return "this node is not in its mesh: no seed answers";
    if (const auto full = node().full_name(why.asked); !full) return full.error().message;
    const std::string suggestion = why.id || !why.fits.empty() ? "" : suggestion_for(why.asked);
    if (!suggestion.empty()) return "no member has this name" + suggestion;
    return ending.empty() ? obstacle_text(*this, why) : ending;
}

std::string StackView::why_not_delivered(const delivery::Finished& finished) const {
    const bool is_unsent = finished.ending == delivery::Ending::deadline && finished.attempts == 0;
    const bool is_nowhere = finished.ending == delivery::Ending::no_such_node ||
                            finished.ending == delivery::Ending::ambiguous ||
                            finished.ending == delivery::Ending::unreachable;
    if (!is_unsent && !is_nowhere) return {};
    return why_not_reached(finished.peer ? finished.peer->hex() : finished.name);
}

json::object StackView::why(const std::string& name) const {
    const Why why = stack().why(name, now());
    json::object answer;
    answer["by"] = stack().node().own_name();
    answer["asked"] = base::printable(name);
    answer["acquaintance"] = stack::name(why.acquaintance);
    const std::string own = why_shut_out();
    answer["verdict"] = own.empty() ? with_obstacle(verdict_of(*this, why), why) : own;
    answer["obstacle"] = stack::name(why.obstacle.kind);
    answer["name"] = base::printable(why.name);
    if (why.id) answer["id"] = why.id->hex();
    if (why.row) answer["digest"] = digest_object(*this, *why.row);
    answer["neighbor"] = why.is_neighbor;
    answer["eager"] = why.is_eager;
    answer["connections"] =
        base::array_of(why.connections, [&](const WhyConnection& row) { return connection_object(row, now()); });
    json::array paths = base::array_of(why.paths, [&](const WhyPath& path) { return path_object(path, now()); });
    if (why.guess) paths.emplace_back(guess_object(*why.guess, now()));
    answer["paths"] = std::move(paths);
    answer["addresses"] =
        base::array_of(why.addresses, [&](const WhyAddress& row) { return address_object(row, now()); });
    answer["fits"] = names_of(*this, why.fits);
    if (why.history) fill_history(answer, *this, *why.history);
    return answer;
}

}  // namespace grapevine::stack

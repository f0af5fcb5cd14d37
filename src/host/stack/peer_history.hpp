#pragma once

// A bounded log of the events concerning each peer, for `grapevine why`. No protocol depends on it.
//
// Rules
//  1. The subject of a history is a peer's id, or a name that could not be resolved.
//  2. Consecutive equal events share one entry with a count and two times, so retries do not displace their cause.
//  3. Beyond subjects_max of a kind, the least recently updated history is dropped. Beyond events_max in a history, the
//     oldest event of the most frequent kind is dropped. A peer has up to addresses_max addresses. Each bound has a
//     counter. A join starts a history only while there are few, so a mass join displaces nothing.
//  4. A dial is one entry, made when it ends. It tries all addresses at once (net/quic/dial.hpp), so the entry names
//     the one that answered, if any.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/stack_types.hpp"
#include "kernel/transport/session_types.hpp"
#include "net/paths/peer_paths.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::stack {

struct PeerHistoryConfig {
    std::size_t subjects_max = 512;
    std::size_t events_max = 32;
    std::size_t addresses_max = 16;
    std::size_t dials_max = 1024;  // Limit on tracked dials and open connections.
};

GRAPEVINE_NAMED_ENUM(HistoryKind,
                     joined,  // The directory learned of the peer from `who`.
                     left,
                     died,  // `who` accused it.
                     stale, expelled,
                     suspected,  // By `who`.
                     refuted, connected, dial_failed, closed, seed_retry,
                     not_admitted,   // This node did not admit the peer.
                     refused,        // The peer refused this node.
                     lied,           // A gateway gave a false answer about another mesh's members.
                     send_failed,    // A message failed, and the peer was its target or the last one tried.
                     path_changed);  // The peer's connections moved to another path.

struct HistoryEvent {
    base::TimePoint first, last;
    std::uint32_t times = 1;
    HistoryKind kind = HistoryKind::joined;
    std::string text;                   // The description, without its subject.
    std::vector<base::EndpointId> who;  // Other nodes involved.
};

// The outcome of the last dial to an address. no_answer means that the whole dial failed.
GRAPEVINE_NAMED_ENUM(AddressFate, trying, answered, passed_over, no_answer, no_route, nobody_listens, wrong_peer);
struct TriedAddress {
    base::SocketAddr addr;
    base::TimePoint at;
    AddressFate fate = AddressFate::trying;
    // The outcome of the last finished dial, kept because a new dial overwrites `fate`. `trying` if none has finished.
    AddressFate settled = AddressFate::trying;
    base::TimePoint settled_at{};
    // The address answered a small probe since the last handshake. Later silence does not clear this, because the path
    // may still drop only large packets.
    bool answered_knock = false;
};

// When and how this node learned of a member. Absent once the peer is no longer a member.
struct KnownSince {
    base::TimePoint at;
    std::string via;
    std::optional<base::EndpointId> told_by;
};

struct History {
    std::string name;              // The peer's last known name, or empty.
    std::string name_elsewhere{};  // The name of a dialled node of another mesh.
    std::optional<KnownSince> known;
    std::vector<HistoryEvent> events;
    std::vector<TriedAddress> tried;  // Oldest first.
    std::uint64_t forgotten = 0;      // Events evicted.
};

// Returns the event that last ended the peer's membership, or null if none is recorded.
const HistoryEvent* last_end(const History& history);

// A connection with a peer.
struct HistoryConnection {
    quic::ConnectionRef connection;
    base::EndpointId peer;
    std::string alpn;
    quic::Origin origin = quic::Origin::outgoing;
    base::TimePoint since;
    bool up = false;  // False while it is being dialled.
};

struct PeerHistoryCounters {
    GRAPEVINE_COUNTERS(events_forgotten, subjects_forgotten, dials_unwatched);
    std::uint64_t events = 0;
};

class PeerHistory {
public:
    explicit PeerHistory(const PeerHistoryConfig& config = {}) : config_(config) {}

    // Records the stack events that are worth keeping, and ignores the rest.
    void on(const Event& event, base::TimePoint now);
    void on(const DirectoryChanged& changed, base::TimePoint now);
    void on(const SuspicionChanged& changed, base::TimePoint now);
    void on(const SeedRetry& retry, base::TimePoint now);
    void on(const AdmissionNews& news, base::TimePoint now);
    void on(const fabric::Lied& lied, base::TimePoint now);
    void on(const delivery::Finished& finished, base::TimePoint now);

    void dialled(quic::ConnectionRef connection, const base::EndpointId& peer, std::string_view alpn,
                 const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    // Records that a session to the peer failed or was lost, unless the end of a connection already shows that.
    void no_session(const base::EndpointId& peer, transport::SessionEnd end, std::string_view why, base::TimePoint now);
    void on_connected(const quic::Connected& event, base::TimePoint now);
    void on_closed(const quic::Closed& event, base::TimePoint now);
    // `remote` is the new address, formatted for display.
    void path_changed(const paths::PathChanged& changed, const std::string& remote, base::TimePoint now);
    void on_knock_answered(const base::SocketAddr& remote);
    void found_elsewhere(const base::EndpointId& peer, std::string name) {
        history_of_peer(peer).name_elsewhere = std::move(name);
    }
    // Records a neighbour's report that `peer` is dialling this node and gets no answer.
    void on_peer_dial_unanswered(const base::EndpointId& peer, base::TimePoint now);
    void on_unreachable(const base::SocketAddr& remote, quic::Unreachable what);

    [[nodiscard]] const History* of(const base::EndpointId& peer) const { return peers_.find(peer); }
    [[nodiscard]] const History* of(const std::string& name) const { return names_.find(name); }
    // Returns the peers that had this name. For other meshes, a type ("mesh2.broker") also matches.
    [[nodiscard]] std::vector<base::EndpointId> called(std::string_view name) const;
    // Returns the most recently departed member of a type ("mesh1.broker").
    [[nodiscard]] std::optional<base::EndpointId> last_gone_of(std::string_view type) const;
    // Returns the peers whose id begins with these hexadecimal digits.
    [[nodiscard]] std::vector<base::EndpointId> beginning_with(std::string_view digits) const;
    // Returns the members to which a dial failed between these times, and that have not connected since.
    [[nodiscard]] std::vector<base::EndpointId> unanswered(base::TimePoint from, base::TimePoint until) const;
    [[nodiscard]] std::vector<HistoryConnection> connections_with(const base::EndpointId& peer) const;
    [[nodiscard]] std::size_t size() const { return peers_.size() + names_.size(); }
    [[nodiscard]] const PeerHistoryCounters& counters() const { return counters_; }

private:
    // Histories by subject. The least recently updated one is evicted first.
    template <typename Subject>
    class Shelf {
    public:
        // Makes room for `subject` if it is new. Returns true if that evicted another history.
        bool make_room(const Subject& subject, std::size_t subjects_max) {
            if (peer_history_.contains(subject) || peer_history_.size() < subjects_max) return false;
            const auto oldest = by_use_.begin();
            peer_history_.erase(oldest->second);
            by_use_.erase(oldest);
            return true;
        }
        History& touch(const Subject& subject) {
            auto& [history, used] = peer_history_[subject];
            by_use_.erase({used, subject});
            used = ++clock_;
            by_use_.emplace(used, subject);
            return history;
        }
        [[nodiscard]] const History* find(const Subject& subject) const {
            const auto it = peer_history_.find(subject);
            return it == peer_history_.end() ? nullptr : &it->second.first;
        }
        [[nodiscard]] std::size_t size() const { return peer_history_.size(); }
        [[nodiscard]] const auto& all() const { return peer_history_; }

    private:
        std::map<Subject, std::pair<History, std::uint64_t>> peer_history_;
        std::set<std::pair<std::uint64_t, Subject>> by_use_;
        std::uint64_t clock_ = 0;
    };
    struct Watched {
        HistoryConnection seen;
        std::vector<base::SocketAddr> addrs;
    };

    History& history_of_peer(const base::EndpointId& peer);
    History& history_of_peer(const std::string& name);
    static void forget_one(History& history);
    void tell(History& history, HistoryKind kind, std::string text, std::vector<base::EndpointId> who,
              base::TimePoint now);
    TriedAddress& tried(History& history, const base::SocketAddr& addr);
    void settle(const Watched& dial, AddressFate answered, AddressFate others, const base::SocketAddr* winner,
                base::TimePoint now);

    PeerHistoryConfig config_;
    Shelf<base::EndpointId> peers_;
    Shelf<std::string> names_;
    std::map<quic::ConnectionRef, Watched> watched_;
    PeerHistoryCounters counters_;
    base::TimePoint dial_failed_at_ = base::TimePoint::min();  // The last failed dial to any peer.
};

}  // namespace grapevine::stack

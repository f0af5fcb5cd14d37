#pragma once

// Directory exchanges (directory/reconcile.hpp) with peers of the own mesh: turns of the frame SyncTurn, one after the
// other, until neither side lacks anything.
//
// Rules
//  1. At most kSyncsMax at a time, both ways; more are refused.
//  2. One that this node began and that failed is tried again while the peer is a neighbour, kSyncAttemptsMax times in
//     all: after a restart of the peer, the first attempt may have gone to the connection of its former life. A
//     newcomer stays one for all attempts, unless another exchange has ended well.
//  3. A neighbour that keeps its link with this node and sends elsewhere may talk to another node with our key: it is
//     asked what it has heard from us, after kAskedElsewhere; again soon while its answers hold what we did not say,
//     and else at leisure, until it sends here again, and the other node has been silent for a while.
//  4. One that is begun as a probe, or to mend a flaw, is not tried again: the directory has its own pace for that.
//  5. spread() begins one with each neighbour, after a pause in which more news may come.
//  6. With a new neighbour one is begun at once: by a node that knows nobody or had no neighbour, and in a small mesh
//     by the side with the smaller id. In a large mesh each join changes a dozen links, and each exchange would cost a
//     handshake. So there it is begun after a pause, and only if the neighbour seems to know what this node does not,
//     or if this node may be behind a NAT: neighbours say on such a session at which address they see it.
//     While a small mesh is slow, the side with the smaller id also waits: the other may be a newcomer, and begin.
//  7. While this node is late, those of rules 5 and 6 that have a pause wait, for kPutOffMax at most. While the mesh is
//     slow, the pause is longer.
//  8. While this node is fetching its first directory, it answers only afterwards, or after kHoldMax. Other newcomers
//     would get a part, and the rest is not passed on; and what the first neighbour tells would seem to be news. Of two
//     that fetch from each other, the one with the smaller id answers at once.
//  9. The first exchange that a new neighbour begins leaves out what gossip has brought since they are neighbours. In a
//     mass join that is most of the directory.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "directory/directory.hpp"
#include "directory/reconcile.hpp"
#include "node/service.hpp"
#include "node/tracer.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

inline constexpr std::size_t kSyncsMax = 64;
inline constexpr std::uint32_t kSyncAttemptsMax = 3;
inline constexpr base::Duration kExchangePause = std::chrono::milliseconds(200);
inline constexpr base::Duration kHoldMax = std::chrono::seconds(2);
inline constexpr base::Duration kPutOffMax = std::chrono::seconds(10);
inline constexpr base::Duration kAskedElsewhere = std::chrono::seconds(2);
inline constexpr base::Duration kAskedElsewhereLater = std::chrono::seconds(20);

struct DirectoryExchangeCounters {
    std::uint64_t opened = 0, served = 0, refused = 0, failed = 0;
};

class DirectoryExchanges final : public Service {
public:
    using IsNeighbor = std::function<bool(const base::EndpointId&)>;

    // All outlive this.
    DirectoryExchanges(directory::Directory& directory, Tracer& tracer, telemetry::Ledger& ledger,
                       IsNeighbor is_neighbor)
        : directory_(directory), tracer_(tracer), ledger_(ledger), is_neighbor_(std::move(is_neighbor)) {}

    // Rule 6.
    enum class Company : std::uint8_t { had_none, had_some };
    enum class Reach : std::uint8_t { is_public, unknown_or_nat };
    void on_new_neighbor(const base::EndpointId& peer, Company company, Reach reach, base::TimePoint now, Work& work);
    void set_late(base::TimePoint until) { late_until_ = until; }
    void set_slowness(base::Duration slowness) { slowness_ = slowness; }
    void begin_once(const base::EndpointId& peer, Work& work) { begin(peer, kSyncAttemptsMax, work); }
    void spread(const std::vector<base::EndpointId>& neighbors, base::TimePoint now);
    // Rule 3.
    void on_sends_elsewhere(const base::EndpointId& neighbor, base::TimePoint now);
    void on_sends_here(const base::EndpointId& neighbor, base::TimePoint now);
    void on_deadline(base::TimePoint now, Work& work);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // From now on others are refused.
    void leave() { leaving_ = true; }

    [[nodiscard]] std::optional<Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                          base::TimePoint now, Work& work) override;
    void on_peer_up(const Peer& peer, base::TimePoint now, Work& work) override;

    // Rule 8: this node is fetching its first directory.
    [[nodiscard]] bool is_fetching() const { return fetching() != open_.end(); }
    [[nodiscard]] std::size_t size() const { return open_.size(); }
    [[nodiscard]] const DirectoryExchangeCounters& counters() const { return counters_; }

private:
    struct Exchange {
        base::EndpointId peer;
        std::uint32_t attempt = 0;  // 0: the peer began it.
        directory::SyncSession session;
        std::optional<wire::SyncTurn> held{};  // Rule 8: the peer's first turn,
        base::TimePoint held_at{};             // and when it came.
    };
    using Open = std::map<ExchangeId, Exchange>;
    struct Planned {
        base::TimePoint due;
        bool is_certain = false;  // Else only if the peer seems to know more.
    };
    struct Elsewhere {
        base::TimePoint due;
        std::optional<std::uint64_t> contests{};  // When it was asked last.
    };

    Exchange* begin(const base::EndpointId& peer, std::uint32_t attempt, Work& work);  // Null: refused.
    [[nodiscard]] base::TimePoint due_of(const Planned& planned) const;
    [[nodiscard]] bool seems_to_know_more(const base::EndpointId& peer) const;
    void begin_planned(base::TimePoint now, Work& work);
    [[nodiscard]] Open::const_iterator fetching() const;
    [[nodiscard]] bool must_hold(const base::EndpointId& peer) const;
    [[nodiscard]] base::TimePoint answer_at(const Exchange& held) const;
    void answer_held(base::TimePoint now, Work& work);
    void on_turn(Open::iterator it, const wire::SyncTurn& turn, base::TimePoint now, Work& work);

    directory::Directory& directory_;
    Tracer& tracer_;
    telemetry::Ledger& ledger_;
    IsNeighbor is_neighbor_;
    Open open_;
    std::map<base::EndpointId, Elsewhere> elsewhere_;        // Neighbours that send there.
    std::map<base::EndpointId, Planned> planned_;            // With neighbours.
    std::map<base::EndpointId, base::TimePoint> new_since_;  // Neighbours that have not asked yet.
    base::TimePoint late_until_ = base::TimePoint::min();
    base::Duration slowness_{};
    bool has_exchanged_ = false;  // Since this node was a newcomer.
    bool leaving_ = false;
    DirectoryExchangeCounters counters_;
};

}  // namespace grapevine::node

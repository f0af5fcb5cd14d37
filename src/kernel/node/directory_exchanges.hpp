#pragma once

// Runs anti-entropy (kernel/directory/reconcile.hpp) with peers of this mesh, on streams of the mesh protocol. At most
// kSyncsMax run at a time.
//
// Rules
//  1. A node syncs with a new neighbour: at once if it had none or the mesh is small. In a large mesh each sync would
//     cost a handshake, so it syncs only if the neighbour seems to know more, or to learn its own public address.
//     A failed attempt is repeated, because it may have gone to the connection of the peer's previous incarnation.
//  2. While a node fetches its first directory, it answers other nodes' syncs only afterwards, or after kHoldMax.
//     Otherwise they would get an incomplete directory.
//  3. A neighbour that keeps its link with us but sends elsewhere may be talking to another node with our key. We keep
//     syncing with it until that ends, to get its digest of our key, and once more afterwards, because its gossip and
//     its requests for ours went to the other node.
//  4. Gossip can be lost when a link moves to another connection. So the neighbours sync, on the terms of rule 1. In a
//     large mesh, the random probes repair what that leaves out.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/timeout.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/directory/reconcile.hpp"
#include "kernel/node/service.hpp"
#include "kernel/node/tracer.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

inline constexpr std::size_t kSyncsMax = 64;
inline constexpr std::uint32_t kSyncAttemptsMax = 3;
inline constexpr base::Duration kExchangePause = std::chrono::milliseconds(200);
inline constexpr base::Duration kHoldMax = std::chrono::seconds(2);
inline constexpr base::Duration kNewNeighborFor = std::chrono::seconds(10);
inline constexpr base::Duration kAskedElsewhere = std::chrono::seconds(2);
inline constexpr base::Duration kAskedElsewhereLater = std::chrono::seconds(20);

struct DirectoryExchangeCounters {
    GRAPEVINE_COUNTERS(opened, refused, failed);
    std::uint64_t served = 0;
};

class DirectoryExchanges final : public Service {
public:
    using IsNeighbor = std::function<bool(const base::EndpointId&)>;

    // Arguments passed by reference must outlive this object.
    DirectoryExchanges(directory::Directory& directory, Tracer& tracer, telemetry::Ledger& ledger,
                       IsNeighbor is_neighbor)
        : directory_(directory), tracer_(tracer), ledger_(ledger), is_neighbor_(std::move(is_neighbor)) {}

    enum class Company : std::uint8_t { had_none, had_some };
    enum class Reach : std::uint8_t { is_public, unknown_or_nat };
    void on_new_neighbor(const base::EndpointId& peer, Company company, Reach reach, base::Now now, Work& work);
    void on_link_changed(const base::EndpointId& peer, base::Now now);
    void begin_once(const base::EndpointId& peer, Work& work) { begin(peer, kSyncAttemptsMax, work); }
    // Syncs with each neighbour after a pause, during which more updates may arrive.
    void spread(const std::vector<base::EndpointId>& neighbors, base::Now now);
    void on_sends_elsewhere(const base::EndpointId& neighbor, base::TimePoint now);
    void on_sends_here(const base::EndpointId& neighbor, base::Now now);
    void on_deadline(base::Now now, Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    // Refuses further syncs from peers.
    void on_leave() override { leaving_ = true; }

    [[nodiscard]] std::optional<Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error,
                          base::TimePoint now, Work& work) override;
    void on_peer_up(const Peer& peer, base::TimePoint now, Work& work) override;

    // Whether this node is fetching its first directory.
    [[nodiscard]] bool is_fetching() const { return fetching() != open_.end(); }
    [[nodiscard]] bool has_exchanged() const { return has_exchanged_; }
    [[nodiscard]] std::size_t size() const { return open_.size(); }
    [[nodiscard]] const DirectoryExchangeCounters& counters() const { return counters_; }

private:
    struct Exchange {
        base::EndpointId peer;
        std::uint32_t attempt = 0;  // 0 if the peer began the exchange.
        directory::SyncSession session;
        std::optional<wire::SyncTurn> held{};  // The peer's first turn, while our answer is delayed.
        base::TimePoint held_at{};             // When `held` arrived.
    };
    using Open = std::map<ExchangeId, Exchange>;
    struct Planned {
        base::TimePoint due;
        bool is_certain = false;  // If false, sync only if the peer seems to know more.
    };
    struct Elsewhere {
        base::TimePoint due;
        std::optional<std::uint64_t> contests{};  // Directory::contests() at the last sync.
    };

    Exchange* begin(const base::EndpointId& peer, std::uint32_t attempt, Work& work);  // Null if refused.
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
    // Neighbours that may be talking to a duplicate of our key.
    std::map<base::EndpointId, Elsewhere> elsewhere_;
    std::map<base::EndpointId, Planned> planned_;            // Scheduled syncs with neighbours.
    std::map<base::EndpointId, base::TimePoint> new_since_;  // When each neighbour was added, until it starts a sync.
    bool has_exchanged_ = false;  // Whether a turn has succeeded since this node was last a newcomer.
    bool leaving_ = false;
    DirectoryExchangeCounters counters_;
};

}  // namespace grapevine::node

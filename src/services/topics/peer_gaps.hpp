#pragma once

// Remembers the events that other keepers of this mesh lost or let expire before this keeper could copy them. This
// keeper lists those gaps on their behalf while they are absent, so that replacing a keeper hides no loss from readers.
//
// Nothing signed proves such a gap. So it is stored apart from the logs, and never changes what this node fetches,
// confirms or expires.
//
// Rules
//  1. Each listing of a keeper replaces its last one.
//  2. Lost events count as expired when their keeper has been absent for the retention age, or after a purge.
//  3. A new batch of a log cancels the gaps beyond it that absent keepers have claimed.
//  4. Beyond wire::kGapKeepersMax, the least recently seen keeper is forgotten. Beyond wire::kGapLogsMax of one keeper,
//     lost events take precedence over expired ones.

#include <functional>
#include <set>

#include "services/topics/sources.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

class PeerGaps {
public:
    // The arguments must outlive this object.
    PeerGaps(const Config& config, Store& store, StateFile& state) : config_(config), store_(store), state_(state) {}

    void on_listing(const Source& keeper);
    // Empty `holdings` mean that the keeper has left.
    void on_holdings(const base::EndpointId& keeper, const wire::Holdings& holdings);
    // Records events that are too large for this keeper, or that their publisher has lost. They count as lost by an
    // absent keeper with id zero.
    void on_left_out(const wire::LogId& log, const wire::Span& span);
    void on_appended(const Log& log);
    // Returns false if no log matches.
    bool purge(const std::function<bool(const wire::LogId&)>& matches);

    [[nodiscard]] std::set<wire::LogId> logs() const;
    void add_to(wire::LogListed& listed, wire::Position floor) const;
    // The end of the gaps of keepers that were last seen before this time of the running clock.
    [[nodiscard]] wire::Position end_before(const wire::LogId& log, std::uint64_t time_ms) const;

private:
    wire::KeeperGaps& entry_of(const base::EndpointId& keeper);
    [[nodiscard]] wire::LogGaps gaps_in(const wire::LogId& id, const Holding& holding) const;

    const Config& config_;
    Store& store_;
    StateFile& state_;
    std::set<base::EndpointId> present_;  // Holders that list their copies themselves.
};

}  // namespace grapevine::services::topics

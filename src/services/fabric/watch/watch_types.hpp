#pragma once

// The types for watching another mesh through one of its gateways (mesh_watches.hpp, watch_server.hpp).

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "services/common/messenger.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/fabric/wire/watch.hpp"

namespace grapevine::services {

// The gateway's heartbeat interval, and the silence after which a watcher switches gateways: two intervals plus a
// second for transit. Our own choices.
inline constexpr base::Duration kWatchBeat = std::chrono::seconds(3);
inline constexpr base::Duration kWatchSilence = std::chrono::seconds(7);

// A watch is `up` once a gateway has sent a full snapshot, `seeking` while looking for one, and `down` when all
// candidates failed. The last known entries are kept in every state.
GRAPEVINE_NAMED_ENUM(WatchState, seeking, up, down);
struct WatchSource {
    std::string mesh;
    WatchState state = WatchState::seeking;
    std::optional<base::EndpointId> gateway{};  // The current or last gateway.
    std::string text{};                         // Human-readable reason why it is not up.
    base::TimePoint since{};                    // When this state began.
    friend bool operator==(const WatchSource&, const WatchSource&) = default;
};

// A change to a member of a watched mesh. unlisted: the gateway dropped it without signed evidence. withdrawn: the
// suspicion was dropped, because we could not receive a refutation.
GRAPEVINE_NAMED_ENUM(WatchedChange, joined, updated, left, died, stale, unlisted, suspected, refuted, withdrawn);
struct WatchedChanged {
    std::string mesh;
    WatchedChange change = WatchedChange::joined;
    base::EndpointId id;
    std::string name;
    std::vector<base::EndpointId> accusers{};  // Set for a death or a suspicion.
    friend bool operator==(const WatchedChanged&, const WatchedChanged&) = default;
};
struct WatchSourceChanged {
    WatchSource source;
    friend bool operator==(const WatchSourceChanged&, const WatchSourceChanged&) = default;
};
// A gateway violated the protocol and is temporarily banned.
struct WatchLied {
    std::string mesh;
    base::EndpointId gateway;
    std::string rule;
    friend bool operator==(const WatchLied&, const WatchLied&) = default;
};

using WatchReport = std::variant<WatchedChanged, WatchSourceChanged, WatchLied>;

}  // namespace grapevine::services

#pragma once

// The gateway's side of watching. It streams its directory, or the list of meshes, to peers that open a stream for that
// (services/fabric/wire/watch.hpp).
//
// Rules
//  1. The directory is served to anybody in an open mesh, and to members and visitors in a closed one. The list of
//     meshes is served to members, while this node is on the backbone. Refusals name no node, and are counted by cause.
//     There are at most kWatchersMax watchers, and one of each kind per peer. A newer one replaces the older, which may
//     belong to a crashed incarnation.
//  2. A stream starts with a snapshot in the order of ids, and a marker of its end. Then come each signed message that
//     the directory accepts, unchanged, and each removal with its cause. Changes during the snapshot follow it.
//  3. A watcher that sends anything is dropped. So is one that is kWatchBehindMax behind, or has read nothing for
//     kWatchStalled.
//  4. An idle stream gets a heartbeat every kWatchBeat.
//
// The owner reports how much a stream accepted (taken); the rest is sent first next time.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/node/node_types.hpp"
#include "services/common/credentials.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/fabric/core/backbone.hpp"
#include "services/fabric/watch/watch_types.hpp"
#include "services/fabric/wire/watch.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services {

inline constexpr std::size_t kWatchersMax = 8;
inline constexpr std::size_t kWatchBehindMax = 256U * 1024U;  // Bytes, excluding QUIC's send buffer.
inline constexpr std::size_t kWatchChunk = 32U * 1024U;       // Bytes per write.
inline constexpr base::Duration kWatchStalled = std::chrono::seconds(10);

// Codes with which a watch is reset.
inline constexpr std::uint32_t kWatchSlow = 1;
inline constexpr std::uint32_t kWatchRubbish = 2;
inline constexpr std::uint32_t kWatchOffDuty = 3;
inline constexpr std::uint32_t kWatchReplaced = 4;

GRAPEVINE_NAMED_ENUM(WatchRefusal,
                     bad_name,  // The name is for another node or an unknown subject.
                     not_admitted, not_gateway, off_duty, too_often, full, count_);
inline constexpr std::size_t kWatchRefusals = static_cast<std::size_t>(WatchRefusal::count_);

struct WatchServerCounters {
    GRAPEVINE_COUNTERS(taken, replaced, slow, rubbish, signed_messages, bytes);
    std::array<std::uint64_t, kWatchRefusals> refused{};
    [[nodiscard]] std::uint64_t operator[](WatchRefusal refusal) const {
        return refused[static_cast<std::size_t>(refusal)];
    }
};

using ServerEffect = std::variant<delivery::SendOutcome, TakeStream, SayOnStream, ResetStream>;
using ServerEffects = std::vector<ServerEffect>;

class WatchServer final : public directory::Witness {
public:
    // The arguments must outlive this object. They are not used before on_open().
    WatchServer(const node::MeshConfig& config, const directory::Directory& directory, const Credentials& admission)
        : config_(config), directory_(directory), admission_(admission) {}

    // A peer opens a stream under a reserved name.
    void on_open(const base::EndpointId& peer, const wire::OpenStream& asked, const fabric::Backbone& backbone,
                 base::TimePoint now, ServerEffects& out);
    void refuse(const base::EndpointId& peer, const wire::OpenStream& asked, WatchRefusal refusal, ServerEffects& out);

    [[nodiscard]] directory::Observers observers() const;

    // These queue a change, which the next pump() sends.
    void accepted(const base::EndpointId& about, base::ByteView envelope, base::TimePoint now) override;
    void on_removed(const base::EndpointId& id, directory::RemovalCause cause, base::TimePoint now);
    void on_mesh(std::string_view mesh, wire::WatchMeshChange change, base::TimePoint now);
    void on_off_duty(ServerEffects& out);
    void pump(base::TimePoint now, ServerEffects& out);

    // Reports the result of the last write. `untaken` is the tail that the stream did not accept.
    void on_taken(const OwnStream& stream, base::Bytes untaken, base::TimePoint now, ServerEffects& out);
    void on_room(const OwnStream& stream, base::TimePoint now, ServerEffects& out);
    void on_bytes(const OwnStream& stream, ServerEffects& out);
    void on_over(const OwnStream& stream);
    void on_deadline(base::TimePoint now, ServerEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t size() const { return watchers_.size(); }
    [[nodiscard]] std::size_t waiting_bytes() const;
    [[nodiscard]] const WatchServerCounters& counters() const { return counters_; }

private:
    struct Update {
        base::TimePoint heard;  // When the signed message arrived.
        wire::WatchFrame frame;
    };
    enum class Stage : std::uint8_t { begin, telling, whole };
    struct Watcher {
        base::EndpointId peer;
        wire::WatchSubject subject = wire::WatchSubject::directory;
        Stage stage = Stage::begin;
        std::optional<base::EndpointId> told;  // The last id sent in the snapshot.
        std::deque<Update> words;
        std::size_t words_bytes = 0;
        base::Bytes rest;      // What the stream did not take.
        bool said = false;     // A write awaits on_taken().
        bool dropped = false;  // Too slow: ended at the next pump().
        base::TimePoint said_at;
        std::optional<base::TimePoint> blocked_since;
    };
    using Watchers = std::map<OwnStream, Watcher>;

    [[nodiscard]] std::optional<WatchRefusal> judge(const base::EndpointId& peer,
                                                    const std::optional<wire::WatchTarget>& target,
                                                    const fabric::Backbone& backbone) const;
    [[nodiscard]] std::optional<OwnStream> watches(const base::EndpointId& peer, wire::WatchSubject subject) const;
    void add_word(Watcher& watcher, Update word);
    void pump(const OwnStream& stream, Watcher& watcher, base::TimePoint now, ServerEffects& out);
    void fill(Watcher& watcher, base::TimePoint now, base::Bytes& chunk);
    void tell_directory(Watcher& watcher, base::TimePoint now, base::Bytes& chunk);
    void drop(Watchers::iterator it, std::uint32_t code, ServerEffects& out);

    const node::MeshConfig& config_;
    const directory::Directory& directory_;
    const Credentials& admission_;
    Watchers watchers_;
    std::uint64_t next_ = 1;
    WatchServerCounters counters_;
};

}  // namespace grapevine::services

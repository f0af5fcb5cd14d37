#pragma once

// The client side of watching. It follows the directory of each watched mesh through one of its gateways, and the list
// of meshes through a gateway of the own mesh. It is sans-IO: the owner looks up gateways, opens streams, and passes in
// what arrives.
//
// Rules
//  1. The candidates come from a lookup of "mesh2.gateway", or are the own gateways on duty. They are tried in random
//     order. The last one that failed comes last, and one that broke the protocol is banned for kWatchBan.
//  2. A watch is up once its gateway has sent a full snapshot. It ends with the stream, on a protocol error, or after
//     kWatchSilence. If it was up for kWatchSettled, it is replaced at once. Otherwise the remaining candidates are
//     tried, and then the watch is down until the next round.
//  3. Rounds back off from kWatchRetryMin to kWatchRetryMax. A watch that settles resets the backoff.
//  4. The last known state is kept while a watch is down.
//  5. A node that is on the backbone learns the list of meshes there.
//
// The bounds are kWatchesMax watches, kWatchGatewaysMax candidates per round, and kWatchBansMax bans per watch, of
// which the oldest is dropped.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/rng.hpp"
#include "services/common/credentials.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/fabric/core/routes.hpp"
#include "services/fabric/watch/watch_types.hpp"
#include "services/fabric/watch/watched_directory.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services {

inline constexpr std::size_t kWatchesMax = 128;
inline constexpr std::size_t kWatchGatewaysMax = 16;  // The most that a lookup returns.
inline constexpr std::size_t kWatchBansMax = 16;
inline constexpr std::size_t kWatchedMeshesMax = 1024;  // BackboneConfig::meshes_max.
// Our own choices. A ban lasts as long as a summary's tombstone, and retries back off as for seeds.
inline constexpr base::Duration kWatchBan = std::chrono::minutes(10);
inline constexpr base::Duration kWatchSettled = std::chrono::seconds(10);
inline constexpr base::Duration kWatchRetryMin = std::chrono::seconds(1);
inline constexpr base::Duration kWatchRetryMax = std::chrono::seconds(30);
inline constexpr base::Duration kWatchOpenMax = std::chrono::seconds(5);  // Time for a gateway to accept the stream.

// Identifies a watch by its subject: a mesh's directory, or the list of meshes.
struct WatchKey {
    wire::WatchSubject subject = wire::WatchSubject::directory;
    std::string mesh;
    friend auto operator<=>(const WatchKey&, const WatchKey&) = default;
};

// Look up gateways for this watch and call on_gateways(), possibly at once.
struct SeekGateways {
    WatchKey watch;
};
// Open a watch stream. The owner reports back with on_asked() and then on_decided(), or with on_decided() alone.
struct OpenWatch {
    WatchKey watch;
    base::EndpointId gateway;
};
// Reset this outgoing stream.
struct CloseWatch {
    delivery::MessageSequence stream;
};
struct FabricMeshChanged {
    std::string mesh;
    wire::WatchMeshChange change = wire::WatchMeshChange::appeared;
};
using WatchEffect =
    std::variant<SeekGateways, OpenWatch, CloseWatch, FabricMeshChanged, WatchedChanged, WatchSourceChanged, WatchLied>;
using WatchEffects = std::vector<WatchEffect>;

struct WatchCounters {
    GRAPEVINE_COUNTERS(refused_full, opened, not_opened, ended, silent, liars, rounds_failed, frames, unknown_frames,
                       bytes);
};

class MeshWatches {
public:
    using Authority = std::function<fabric::Authorities(std::string_view mesh)>;

    // Arguments passed by reference must outlive this object.
    MeshWatches(std::string own_mesh, Credentials& admission, Authority authority, base::VerificationMemo* verified,
                base::Rng& rng, telemetry::Ledger& ledger);

    // Returns `no` if there are kWatchesMax watches already. Watching a mesh again has no effect.
    [[nodiscard]] base::Admitted watch(const std::string& mesh, base::TimePoint now, WatchEffects& out);
    void unwatch(const std::string& mesh, WatchEffects& out);
    [[nodiscard]] base::Admitted watch_meshes(base::TimePoint now, WatchEffects& out);
    void unwatch_meshes(WatchEffects& out);

    // If `gateways` is empty, `text` gives the reason.
    void on_gateways(const WatchKey& watch, std::vector<base::EndpointId> gateways, std::string_view text,
                     base::TimePoint now, WatchEffects& out);
    void on_backbone(base::TimePoint now, WatchEffects& out);
    void on_asked(const WatchKey& watch, delivery::MessageSequence stream);
    // Reports whether the stream opened. Returns false if it belongs to no watch.
    bool on_decided(delivery::MessageSequence stream, StreamFate fate, std::string_view text, base::TimePoint now,
                    WatchEffects& out);
    void on_not_asked(const WatchKey& watch, std::string_view text, base::TimePoint now, WatchEffects& out);
    void on_bytes(delivery::MessageSequence stream, base::ByteView data, base::TimePoint now, WatchEffects& out);
    void on_over(delivery::MessageSequence stream, std::string_view text, base::TimePoint now, WatchEffects& out);

    // Closes all streams and ends all watches.
    void leave(WatchEffects& out);
    void on_deadline(base::TimePoint now, WatchEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool owns(delivery::MessageSequence stream) const { return streams_.contains(stream); }
    [[nodiscard]] std::vector<directory::Row> rows(std::string_view mesh, base::TimePoint now) const;
    [[nodiscard]] base::ByteView ticket_of(std::string_view mesh, const base::EndpointId& member) const;
    [[nodiscard]] std::vector<WatchSource> sources() const;  // Directory watches first, then the mesh list watch.
    [[nodiscard]] std::set<std::string> meshes() const;      // As reported by the gateway.
    [[nodiscard]] std::size_t entries() const;               // Total over all watches.
    [[nodiscard]] std::size_t size() const { return watches_.size(); }
    [[nodiscard]] const WatchCounters& counters() const { return counters_; }

private:
    enum class Phase : std::uint8_t { seeking, opening, listening, waiting };
    // Admits members by the authority of the mesh.
    class Foreign final : public directory::Admission {
    public:
        Foreign(std::string mesh, Credentials& admission, const Authority& authority)
            : mesh_(std::move(mesh)), admission_(admission), authority_(authority) {}
        bool admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) override;

    private:
        std::string mesh_;
        Credentials& admission_;
        const Authority& authority_;
    };
    struct Watch {
        Phase phase = Phase::seeking;
        WatchSource source;
        std::vector<base::EndpointId> round;  // Still to be tried, from the back.
        std::optional<base::EndpointId> failed;
        std::deque<std::pair<base::EndpointId, base::TimePoint>> bans;  // With their expiry times.
        std::optional<delivery::MessageSequence> stream;
        wire::WatchFrameReader reader;
        bool begun = false, whole = false;  // Progress of the mesh list's snapshot.
        std::set<std::string> meshes, listed;
        std::unique_ptr<Foreign> admission;
        std::unique_ptr<WatchedDirectory> directory;  // Absent for the list of meshes.
        std::optional<base::TimePoint> due;           // Silence timeout, or start of the next round.
        base::Duration backoff = kWatchRetryMin;
    };
    using Watches = std::map<WatchKey, Watch>;

    base::Admitted add(const WatchKey& key, base::TimePoint now, WatchEffects& out);
    void remove(const WatchKey& key, WatchEffects& out);
    void seek(const WatchKey& key, Watch& watch, base::TimePoint now, WatchEffects& out);
    void try_next(const WatchKey& key, Watch& watch, std::string_view text, base::TimePoint now, WatchEffects& out);
    void fail_round(Watch& watch, std::string_view text, base::TimePoint now, WatchEffects& out);
    // Returns the protocol violation, if any.
    std::optional<std::string> on_frame(const WatchKey& key, Watch& watch, const wire::WatchFrame& frame,
                                        base::TimePoint now, WatchEffects& out);
    std::optional<std::string> on_list_frame(Watch& watch, const wire::WatchFrame& frame, WatchEffects& out);
    void become_whole_list(Watch& watch, WatchEffects& out);
    void read(const WatchKey& key, Watch& watch, base::TimePoint now, WatchEffects& out);
    void lied(const WatchKey& key, Watch& watch, const std::string& rule, base::TimePoint now, WatchEffects& out);
    void lose(const WatchKey& key, Watch& watch, std::string_view text, base::TimePoint now, WatchEffects& out);
    void drop_stream(Watch& watch, WatchEffects& out);
    void set_state(Watch& watch, WatchState state, std::string_view text, base::TimePoint now, WatchEffects& out);
    [[nodiscard]] Watches::iterator find(delivery::MessageSequence stream);
    static void append(std::vector<WatchedChanged>& changes, WatchEffects& out);

    std::string own_mesh_;
    Credentials& admission_;
    Authority authority_;
    base::VerificationMemo* verified_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    Watches watches_;
    std::map<delivery::MessageSequence, WatchKey> streams_;
    WatchCounters counters_;
};

}  // namespace grapevine::services

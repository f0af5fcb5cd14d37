#pragma once

// The watch service: follows the directories of other meshes, through one gateway of each (mesh_watches.hpp). On a
// gateway it also serves such watchers (watch_server.hpp). Each watch is one stream by name.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "kernel/node/kernel.hpp"
#include "services/common/lookups.hpp"
#include "services/common/messenger.hpp"
#include "services/fabric/watch/mesh_watches.hpp"
#include "services/fabric/watch/watch_server.hpp"

namespace grapevine::services {

class Watch final : public node::Service, private NamedStreams::Handler {
public:
    // Changes to the list of meshes use the same reports as the backbone.
    using Report = std::variant<WatchReport, fabric::MeshAppeared, fabric::MeshGone>;

    Watch(const node::Context& context, Credentials& credentials, Lookups& lookups, Messenger& messenger,
          NamedStreams& streams, std::function<void(Report)> report);

    // Fails if the name is invalid or is this node's mesh, or if there are kWatchesMax watches already.
    base::Status watch(std::string_view mesh, base::TimePoint now);
    void unwatch(std::string_view mesh, base::TimePoint now);
    // Watches the list of meshes through a gateway of this node's mesh.
    base::Status watch_meshes(base::TimePoint now);
    void unwatch_meshes(base::TimePoint now);

    // Like watch(), but only for kLease after the last call, unless watch() is called too. This node's own mesh stands
    // for the list of meshes. `settled` is called once, now or later, when the watch is no longer seeking a gateway.
    static constexpr base::Duration kLease = std::chrono::seconds(30);
    using Settled = std::function<void(const WatchSource&)>;
    base::Status lease(const std::string& mesh, base::TimePoint now, Settled settled = nullptr);

    // The member's verified ticket; empty if it has none, or its mesh is open.
    [[nodiscard]] base::ByteView ticket_of(std::string_view mesh, const base::EndpointId& member) const;
    [[nodiscard]] std::vector<node::DirectoryRow> watched(std::string_view mesh, base::TimePoint now) const;
    [[nodiscard]] std::vector<WatchSource> sources() const { return watches_.sources(); }
    // The other meshes of the fabric that are known here, from a watch or from the backbone.
    [[nodiscard]] std::vector<std::string> known_meshes() const;
    [[nodiscard]] const MeshWatches& watches() const { return watches_; }

private:
    struct Lease {
        base::TimePoint ends{};
        std::vector<Settled> waiting{};
    };

    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_drain() override { watches_.leave(watches_want_); }
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_signed(const base::EndpointId& about, base::ByteView envelope) override {
        server_.accepted(about, envelope, kernel_.now());
    }
    [[nodiscard]] bool observes_mesh() const override { return server_.observers() != directory::Observers::none; }

    void on_open(const base::EndpointId& peer, const wire::OpenStream& asked) override;
    void on_bytes(const OwnStream& stream, base::ByteView data, node::Last last) override;
    void on_taken(const OwnStream& stream, base::Bytes untaken) override {
        server_.on_taken(stream, std::move(untaken), kernel_.now(), server_wants_);
    }
    void on_room(const OwnStream& stream) override { server_.on_room(stream, kernel_.now(), server_wants_); }
    void on_over(const OwnStream& stream, std::string_view why) override;

    [[nodiscard]] fabric::Authorities authorities_of(std::string_view mesh) const;
    void on_backbone_change(const fabric::Effects& changes);
    void carry_out(WatchEffects& effects);
    void carry_out(ServerEffects& effects);
    base::Status begin(const std::string& mesh, base::TimePoint now);
    void end_if_unwanted(const std::string& mesh);
    void settle(const WatchSource& source);
    void seek_gateways(const WatchKey& watch);
    void open_watch(const OpenWatch& open);
    void close_watch(delivery::MessageSequence stream);
    void on_opened(const delivery::Finished& finished);

    node::Kernel& kernel_;
    node::Work& work_;
    const node::MeshConfig& config_;
    const Credentials& credentials_;
    Lookups& lookups_;
    Messenger& messenger_;
    NamedStreams& streams_;
    std::function<void(Report)> report_;
    WatchServer server_;
    MeshWatches watches_;
    std::set<delivery::MessageSequence> opening_;  // One for each watch at most.
    // By mesh; this node's own stands for the list of meshes.
    std::set<std::string> lasting_;
    std::map<std::string, Lease> leases_;
    node::Outputs<WatchEffects> watches_want_;
    node::Outputs<ServerEffects> server_wants_;
};

}  // namespace grapevine::services

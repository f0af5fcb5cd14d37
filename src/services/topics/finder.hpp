#pragma once

// Finds the holders of logs in other meshes, and on a gateway answers those who look for them
// (services/topics/wire/event_holders.hpp). Nothing is periodic, and no connection is kept:
//
//  1. A mesh's summary has the tenants of its holders, and a version of their list.
//  2. A gateway's digest has a version of all these summaries. When it changes, a node that reads anything asks that
//     gateway for the meshes.
//  3. It asks a gateway of each mesh whose tenants may match, and whose version is new, for the holders.
//
// A node of a closed mesh reads no open mesh, where anybody could publish. Nobody reads a closed mesh without a ticket
// for it. A gateway can hide holders. It cannot invent one, because a holder is looked up before it is dialled.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "kernel/node/kernel.hpp"
#include "services/common/credentials.hpp"
#include "services/common/lookups.hpp"
#include "services/common/messenger.hpp"
#include "services/topics/engine.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kMeshesMax = 1024;
// How long to keep a mesh that is no longer listed. A gateway that has just restarted knows no other mesh yet.
inline constexpr base::Duration kMeshGrace = std::chrono::seconds(30);

class Finder final : private Messenger::Handler {
public:
    struct Remote {
        std::string name;  // For a lookup.
        bool is_closed = false;
    };

    // Arguments passed by reference must outlive this object.
    Finder(const node::Context& context, const Credentials& credentials, Lookups& lookups, Messenger& messenger,
           Engine& engine);

    // Call when the engine's patterns, the backbone or this node's tickets change.
    void refresh() { is_dirty_ = true; }
    void on_gateway(const base::EndpointId& id, std::uint32_t elsewhere);
    // Holdings::elsewhere, for this node's digest.
    [[nodiscard]] std::uint32_t elsewhere() const;
    // Whether some mesh has not yet been asked for its holders.
    [[nodiscard]] bool is_searching() const;
    // Implements Port::unreached(). A peered mesh is included even while no gateway hears from it.
    [[nodiscard]] std::vector<std::string> unreached(const wire::Patterns& patterns) const;
    [[nodiscard]] std::optional<Remote> remote(const base::EndpointId& holder) const;
    // Implements Port::introduce(). Gateways list no leaves, so remote() learns of them here.
    void introduce(const HolderInfo& holder);

    [[nodiscard]] bool has_work() const { return is_dirty_; }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

private:
    struct Inquiry {
        bool is_under_way = false;
        base::TimePoint retry_at{};
        base::Duration backoff = kRetryMin;
        bool has_failed = false;
    };
    struct Mesh {
        wire::HoldingMesh listed;
        std::optional<base::TimePoint> drop_at{};
        std::optional<std::uint32_t> version{};             // The version that `holders` reflects.
        std::map<base::EndpointId, std::string> holders{};  // With their types.
        wire::Patterns shared{};                            // The value last passed to the engine.
        Inquiry inquiry{};
    };
    using OnList = std::function<void(std::optional<wire::HoldersPage>)>;

    void on_request(const base::EndpointId& peer, const wire::Deliver& request) override;
    void on_sender_changed(const base::EndpointId& /*peer*/) override {}
    [[nodiscard]] std::vector<wire::HoldingMesh> backbone_meshes() const;
    [[nodiscard]] wire::HoldersPage page_for(const wire::HoldersQuery& query) const;

    [[nodiscard]] bool is_wanted(const wire::HoldingMesh& mesh, const wire::Patterns& patterns) const;
    // Returns false if the inquiry is in progress or backing off.
    bool begin(Inquiry& inquiry);
    void end(Inquiry& inquiry, bool has_succeeded);
    // Asks for all pages.
    void ask(const base::EndpointId& gateway, const wire::HoldersQuery& query, wire::HoldersPage so_far, OnList done);
    void ask_for_meshes();
    void ask_for_holders(const std::string& name, std::uint32_t version);
    void set_meshes(const std::vector<wire::HoldingMesh>& meshes);
    void set_holders(const std::string& name, Mesh& mesh, const std::vector<wire::LogHolder>& holders);

    node::Context context_;
    const Credentials& credentials_;
    Lookups& lookups_;
    Messenger& messenger_;
    Engine& engine_;
    wire::Patterns wanted_;
    std::map<base::EndpointId, std::uint32_t> gateways_;  // Local gateways that know of holders in other meshes.
    std::optional<base::EndpointId> to_ask_;              // The gateway whose digest changed last.
    Inquiry inquiry_;
    bool has_meshes_ = false;
    std::map<std::string, Mesh> meshes_;
    std::map<base::EndpointId, std::string> mesh_of_;
    std::map<base::EndpointId, Remote> leaves_;  // Cleared when it has kSourcesMax entries.
    bool is_dirty_ = false;
    std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::services::topics

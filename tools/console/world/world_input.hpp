#pragma once

// The inputs of the world. The feed calls them with data from real nodes, and tests with made-up data.

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/console/world/world_types.hpp"

namespace grapevine::console {

// A row of a node's directory.
struct DirectoryRow {
    base::EndpointId id;
    Digest digest;
    std::vector<base::EndpointId> suspected_by;
    bool is_issuer = false;
};

// A member of a closed mesh that an issuer has admitted, and that is not removed.
struct RosterRow {
    base::EndpointId id;
    std::string name, host, type;
    bool is_away = false, is_ephemeral = false;
    std::uint64_t last_seen_unix_ms = 0;
};

struct NeighborFact {
    base::EndpointId id;
    bool eager = false;
    std::optional<LinkPath> path{};
    friend bool operator==(const NeighborFact&, const NeighborFact&) = default;
};

// What a node uses now, by its own report.
struct LoadFact {
    Load load;
    std::uint64_t messages_sent = 0, messages_received = 0;  // Gossip messages in this incarnation.
};

// Something that is wrong with a node, by its own report (docs/reference/health.md).
struct IssueFact {
    std::string code;
    std::string subject;
    Severity severity = Severity::warning;
    std::string text;
};

// An event that a node has reported (docs/reference/control-socket.md, `watch`).
struct MeshEvent {
    enum class Kind : std::uint8_t {
        joined,
        left,
        died,
        stale,
        expelled,
        unlisted,  // No longer listed by the gateway through which its mesh is watched.
        suspected,
        refuted,
        neighbor_up,
        neighbor_down,
        mesh_appeared,
        mesh_gone,
        invariant_broken,
        invariant_kept
    };
    Kind kind = Kind::joined;
    base::EndpointId id{};  // The subject; unset for events about invariants or meshes.
    std::string name;
    std::vector<base::EndpointId> who{};  // Accusers.
    std::string detail{};                 // A reason, an invariant, a mesh.
};

// Whether the event is about the node that reports it, and not about other members or meshes.
inline bool is_about_reporter(MeshEvent::Kind kind) {
    using enum MeshEvent::Kind;
    return kind == neighbor_up || kind == neighbor_down || kind == invariant_broken || kind == invariant_kept;
}

// A process of the supervisor's.
struct ProcessFact {
    std::string name;
    std::string mesh;
    std::string id;  // Empty until the node has first become ready.
    ProcessState state = ProcessState::none;
    std::string event{};  // "spawn", "ready", ...; empty for a snapshot rather than a change.
    std::string text{};   // How it ended.
    bool asked = false;   // Its exit was requested.
    std::string type{};
    std::uint64_t ended_ago_ms = 0;  // Valid once it has ended.
};

// The supervisor's report about a running fault, soak or test.
struct ExperimentFact {
    std::string json;   // {"run":{...},"news":{...}}, passed unchanged to browsers.
    std::string event;  // The event in `news`: "applied", "reverted", ...; empty if only the run has changed.
    std::vector<std::string> faults{}, targets{};  // Set for "applied". Targets are node names or relay URLs.
    bool is_control = false;                       // A negative control: no fault was injected.
    bool is_over = false;
};

class WorldInput {
public:
    virtual ~WorldInput() = default;

    // Reports the state of a data source: "supervisor", "nodes here", ...
    virtual void on_source(const std::string& name, SourceState state, const std::string& text, const Moment& at) = 0;
    virtual void on_source_gone(const std::string& name, const Moment& at) = 0;
    // Adds a viewer, a node whose directory of `mesh` is known, that runs on this machine and answers.
    virtual void on_viewer(base::EndpointId viewer, const std::string& mesh, const Moment& at) = 0;
    // Adds a remote gateway as a viewer of its mesh, until it is lost.
    virtual void on_watch(base::EndpointId gateway, const std::string& mesh, const Moment& at) = 0;
    // Why a viewer was lost. ended: its process is gone. left: it shut down cleanly.
    enum class Loss : std::uint8_t { silent, ended, left };
    virtual void on_viewer_lost(base::EndpointId viewer, Loss loss, const Moment& at) = 0;
    // Reports a viewer's whole directory.
    virtual void on_directory(base::EndpointId viewer, std::span<const DirectoryRow> rows, const Moment& at) = 0;
    // Reports one new or changed row of a viewer's directory.
    virtual void on_row(base::EndpointId viewer, const DirectoryRow& row, const Moment& at) = 0;
    // Reports the whole roster of a closed mesh.
    virtual void on_roster(const std::string& mesh, std::span<const RosterRow> rows, const Moment& at) = 0;

    // A node has answered. Until on_silent(), the next three functions take its word, but only about itself.
    virtual void on_answer(base::EndpointId node, const Profile& profile, const Moment& at) = 0;
    virtual void on_silent(base::EndpointId node, const std::string& why, const Moment& at) = 0;
    // All overlay neighbours of a node.
    virtual void on_neighbors(base::EndpointId viewer, std::span<const NeighborFact> neighbors, const Moment& at) = 0;
    virtual void on_load(base::EndpointId viewer, const LoadFact& fact, const Moment& at) = 0;
    // All health issues of a node.
    virtual void on_issues(base::EndpointId viewer, std::span<const IssueFact> issues, const Moment& at) = 0;
    // A node's health issues from its exported metrics. Its direct answers take precedence.
    virtual void on_exported_issues(base::EndpointId node, std::span<const IssueFact> issues, const Moment& at) = 0;
    // Events about other nodes count only if they come from a viewer.
    virtual void on_event(base::EndpointId viewer, const MeshEvent& event, const Moment& at) = 0;
    virtual void on_process(const ProcessFact& process, const Moment& at) = 0;
    // Reports a finished message. It is counted in a flow, and may be kept as a sample.
    virtual void on_message(MessageSample sample, const Moment& at) = 0;
    virtual void on_experiment(const ExperimentFact& fact, const Moment& at) = 0;
    // Records a user's action in this console.
    virtual void on_note(TimelineEvent event, const Moment& at) = 0;
    // Marks an alert as seen. Returns false if it does not exist.
    virtual bool on_alert_seen(const std::string& alert, const Moment& at) = 0;
};

}  // namespace grapevine::console

#pragma once

// The *world* is the state that the console shows: versioned rows of nodes, links and meshes, the timeline, samples of
// messages, and alerts. It is sans-IO.
//
// Rules
//  1. A node's row comes from its newest digest. The node is a member while any known directory of its mesh holds it.
//     It is suspected if a directory has accusers of it, or if it was declared dead and still answers. If no directory
//     holds it, the last one that dropped it decides whether it is dead, has left or is unknown.
//  2. If no directory of a mesh is known, the mesh is unknown, and so are its nodes that were not dead or gone before.
//  3. A link is reported by its ends (said_by): by the neighbour table of a node that can be asked, and by the digest
//     of any other running node. It is drawn while both ends are. Its eagerness is known if both ends can be asked, and
//     its path if one can. It is relayed if either end says so.
//  4. Alerts are derived from the state, and end with their cause. A stop that an operator requested is only
//     information. A node that was declared dead and answers for kSplitAfter indicates a partition.
//  5. The bounds are kNodesMax nodes (an alert reports more), kNeighborsMax links per node, kFlowsMax flows, and
//     kSamplesMax samples at kSampleRate. The row of a departed node is removed after kGoneShown, and that of an
//     unknown one after kUnknownShown, unless the node is in a roster.
//  6. The timeline reports one join for each incarnation, at its first digest. It reports none for nodes that started
//     before the console.
//  7. Versions start at `first`, so that they differ from those of an earlier run of the console.
//  8. An idle node sends no new digest, so the load of a node that can be asked comes from its answers. For
//     kAnswerFresh, a digest of the same incarnation does not replace it.
//  9. A flow is the traced messages between two nodes in the last minute. Between meshes every flow is a link; within a
//     mesh, only one with failed messages. Its rates are divided by the time since its first message, if that is less.
//     A kFlowStep in which all messages of one direction arrived clears the failures of that direction.
// 10. The health of a node is known if it can be asked, or for kExportFresh after it exported its issues.
// 11. What a node answers changes only its own row, links and alerts.
// 12. A member in a roster is expected to be there, unless it is ephemeral or of a roaming type.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/token_bucket.hpp"
#include "tools/console/collector/timeline.hpp"
#include "tools/console/world/change_table.hpp"
#include "tools/console/world/past.hpp"
#include "tools/console/world/world_input.hpp"
#include "tools/console/world/world_types.hpp"

namespace grapevine::console {

class World : public WorldInput {
public:
    static constexpr std::size_t kNodesMax = 16'384;
    static constexpr std::size_t kNeighborsMax = 64;
    static constexpr std::size_t kViewersMax = 1024;
    static constexpr std::size_t kAlertsMax = 4096;
    static constexpr std::size_t kFlowsMax = 1024;
    static constexpr std::size_t kSamplesMax = 500;
    static constexpr std::size_t kExperimentNewsMax = 500;  // A browser that opens later fetches all of them.
    static constexpr std::size_t kLoadsMax = 60;            // Per node; about ten minutes.
    static constexpr base::RateLimit kSampleRate{50, 50};
    static constexpr base::Duration kSplitAfter = std::chrono::seconds(10);
    static constexpr base::Duration kSplitEvery = std::chrono::seconds(1);
    // Six steps make up a flow's one-minute window.
    static constexpr base::Duration kFlowStep = std::chrono::seconds(10);
    static constexpr base::Duration kGoneShown = std::chrono::minutes(10);
    static constexpr base::Duration kUnknownShown = std::chrono::hours(1);
    static constexpr base::Duration kStartMax = std::chrono::seconds(30);  // A slower start raises an alert.
    static constexpr base::Duration kTidyEvery = std::chrono::seconds(30);
    static constexpr base::Duration kAnswerFresh = std::chrono::seconds(15);
    // How long exported health issues stay valid: two default export intervals.
    static constexpr base::Duration kExportFresh = std::chrono::seconds(130);
    // Time for a new mesh's directory to arrive.
    static constexpr base::Duration kMeshSettled = std::chrono::seconds(5);

    struct Counters {
        std::uint64_t changes = 0;
        std::uint64_t nodes_refused = 0, viewers_refused = 0, alerts_refused = 0, flows_refused = 0;
        std::uint64_t messages = 0, samples_left_out = 0;
    };

    static constexpr std::string_view kRoamingTypes = "laptop,phone,tablet,sensor,console";

    // `roaming` lists the types whose nodes may come and go, separated by commas.
    World(Version first, const Moment& at, std::string_view roaming = kRoamingTypes);

    void on_source(const std::string& name, SourceState state, const std::string& text, const Moment& at) override;
    void on_source_gone(const std::string& name, const Moment& at) override;
    // Reports a problem with the console's own certificate. An empty `problem` clears it.
    void on_own_certificate(Severity severity, const std::string& problem, const Moment& at);
    void on_viewer(base::EndpointId viewer, const std::string& mesh, const Moment& at) override;
    void on_watch(base::EndpointId gateway, const std::string& mesh, const Moment& at) override;
    void on_viewer_lost(base::EndpointId viewer, Loss loss, const Moment& at) override;
    void on_directory(base::EndpointId viewer, std::span<const DirectoryRow> rows, const Moment& at) override;
    void on_row(base::EndpointId viewer, const DirectoryRow& row, const Moment& at) override;
    void on_roster(const std::string& mesh, std::span<const RosterRow> rows, const Moment& at) override;
    void on_answer(base::EndpointId node, const Profile& profile, const Moment& at) override;
    void on_silent(base::EndpointId node, const std::string& why, const Moment& at) override;
    void on_neighbors(base::EndpointId viewer, std::span<const NeighborFact> neighbors, const Moment& at) override;
    void on_load(base::EndpointId viewer, const LoadFact& fact, const Moment& at) override;
    void on_issues(base::EndpointId viewer, std::span<const IssueFact> issues, const Moment& at) override;
    void on_exported_issues(base::EndpointId node, std::span<const IssueFact> issues, const Moment& at) override;
    void on_event(base::EndpointId viewer, const MeshEvent& event, const Moment& at) override;
    void on_process(const ProcessFact& process, const Moment& at) override;
    void on_message(MessageSample sample, const Moment& at) override;
    void on_experiment(const ExperimentFact& fact, const Moment& at) override;
    void on_note(TimelineEvent event, const Moment& at) override;
    bool on_alert_seen(const std::string& alert, const Moment& at) override;

    void on_deadline(const Moment& at);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // The version of the newest change.
    [[nodiscard]] Version version() const { return version_; }
    // Whether a delta from `version` is available. If not, the client needs a full snapshot.
    [[nodiscard]] bool reaches(Version version) const;
    [[nodiscard]] const ChangeTable<base::EndpointId, NodeRow>& nodes() const { return nodes_; }
    [[nodiscard]] const ChangeTable<LinkId, LinkRow>& links() const { return links_; }
    [[nodiscard]] const ChangeTable<std::string, MeshRow>& meshes() const { return meshes_; }
    [[nodiscard]] const ChangeTable<std::string, SourceRow>& sources() const { return sources_; }
    [[nodiscard]] const ChangeTable<std::string, AlertRow>& alerts() const { return alerts_; }
    [[nodiscard]] Timeline& timeline() { return timeline_; }
    [[nodiscard]] const Timeline& timeline() const { return timeline_; }
    // Oldest first, those after `seq`.
    [[nodiscard]] std::vector<MessageSample> samples_after(std::uint64_t seq) const;
    // Calls `tell(id, points)` for each node, points oldest first, at most kLoadsMax.
    template <typename Tell>
    void each_history(Tell tell) const {
        for (const auto& [id, info] : infos_)
            if (!info.loads.empty()) tell(id, info.loads);
    }
    [[nodiscard]] std::uint64_t last_sample() const { return last_sample_; }
    // News of experiments as JSON, oldest first, those after `seq`; at most the last kExperimentNewsMax.
    [[nodiscard]] std::vector<std::string> experiment_news_after(std::uint64_t seq) const;
    [[nodiscard]] std::uint64_t last_experiment_news() const { return last_experiment_news_; }
    // Reconstructs a past state. Returns nullopt if the time predates the retained history.
    [[nodiscard]] std::optional<PastWorld> at(std::uint64_t unix_ms) const;
    [[nodiscard]] std::uint64_t past_since_unix_ms() const { return past_.since_unix_ms(); }
    // Whether the supervisor runs a node that has no row yet.
    [[nodiscard]] bool has_unseen() const {
        return std::ranges::any_of(unseen_, [this](const auto& one) { return nodes_.find(one.first) == nullptr; });
    }
    // Members whose health is not known.
    [[nodiscard]] std::size_t health_unknown() const { return health_unknown_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    using Id = base::EndpointId;
    enum class Removal : std::uint8_t { none, died, left, other };

    using Issues = std::set<std::pair<std::string, std::string>>;  // The alerts of a node: kind and subject.
    struct Export {
        base::TimePoint came;
        Issues issues;
    };

    // A directory as one node has it.
    struct View {
        std::string mesh;
        bool known = false;
        std::map<Id, std::vector<Id>> members;  // Each member, with its accusers.
    };
    // What a node that answers has said about itself.
    struct Report {
        base::TimePoint answered{};
        Profile profile;
        std::optional<std::map<Id, NeighborFact>> neighbors;
        Issues issues;
    };
    struct Info {
        Removal removal = Removal::none;
        ProcessState process = ProcessState::none;
        base::TimePoint process_since{};
        bool supervised = false;
        std::optional<Presence> rostered;  // Set while it is in a roster.
        std::string why_silent;
        std::string ended;  // How its process ended.
        bool end_was_asked = false;
        std::vector<Id> declared_dead_by;       // Its accusers when it was declared dead.
        std::uint64_t life = 0;                 // started_unix_ms of the last incarnation whose start was reported.
        std::optional<base::TimePoint> missed;  // When a viewer reported it as gone.
        std::deque<LoadPoint> loads;
        std::optional<base::TimePoint> answered;  // When a load report was last added to its history.
        std::vector<Id> said;                     // Neighbours by its own report, sorted.
        std::uint64_t ended_with = 0;  // Its digest's sequence when its process ended; that digest is obsolete.
        base::TimePoint since{};
    };
    struct Flow {
        using Steps = std::array<std::uint32_t, 6>;  // Messages in each kFlowStep, the newest last.
        Steps from_a{}, from_b{}, failed_from_a{}, failed_from_b{};
        base::TimePoint began{};
        bool within_mesh = false;
    };

    Version next() { return version_ = version_ + 1; }
    // world.cpp
    [[nodiscard]] bool add_view(const Id& viewer, const std::string& mesh);
    void learn(const DirectoryRow& row, const Id& viewer, const Moment& at);
    void tell_arrival(const DirectoryRow& row, const Id& viewer, const Moment& at);
    void refresh(const Id& id, const Moment& at);
    void put(const Id& id, NodeRow row, const Moment& at);
    void drop_node(const Id& id, const Moment& at);
    void refuse_node(const Moment& at);
    [[nodiscard]] NodeState state_of(const Id& id, const std::string& mesh, const Info& info,
                                     std::vector<Id>& accusers) const;
    [[nodiscard]] bool mesh_known(const std::string& mesh) const;
    [[nodiscard]] bool is_over(const std::string& mesh) const;
    void refresh_mesh(const std::string& mesh, const Moment& at);
    void count_mesh(const NodeRow* before, const NodeRow* after, const Moment& at);
    void put_mesh(const std::string& mesh, const MeshRow& row);
    void tidy(const Moment& at);
    // world_reports.cpp
    [[nodiscard]] bool answers_while_dead(const Id& id, const Info& info) const;
    void drop_report(const Id& id, const Moment& at);
    void show_away(const std::string& mesh, const RosterRow& member, const Moment& at);
    // world_loads.cpp
    [[nodiscard]] bool keep_answer(const Id& id, const Digest& known, Digest& fresh, const Moment& at);
    void remember_load(const Id& id, const Digest& digest, const Moment& at);
    // world_processes.cpp
    void set_process(const Id& id, ProcessState state, const Moment& at);
    void show_unheard(const Id& id, const ProcessFact& process, const Moment& at);
    void show_unseen(const Moment& at);
    void refresh_unknown_mesh(const Id& of, const Moment& at);
    // world_links.cpp
    void relink(const Id& id, const Moment& at);
    std::vector<Id> set_said(const Id& id, const std::vector<Id>& neighbors);
    void update_link(const Id& one, const Id& other, const Moment& at);
    void settle_links(const Moment& at);
    [[nodiscard]] bool drawn(const Id& id) const;
    [[nodiscard]] bool says(const Id& id, const Id& other) const;
    [[nodiscard]] Eager eager_of(const LinkId& link) const;
    [[nodiscard]] std::optional<LinkPath> path_of(const LinkId& link) const;
    void tell_path(const LinkId& link, const LinkRow& row, const Moment& at);
    void put_link(const LinkId& id, const std::optional<LinkRow>& row, const Moment& at);
    // world_flows.cpp
    void count_flow(const MessageSample& message, const Moment& at);
    [[nodiscard]] std::optional<Id> receiver_of(const Id& from, const MessageSample& message) const;
    [[nodiscard]] std::optional<LinkRow> row_of_flow(const LinkId& id, const Flow& flow, const Moment& at) const;
    void step_flows(const Moment& at);
    // world_events.cpp
    void tell(const MeshEvent& event, const Id& viewer, const std::string& mesh, const Moment& at);
    void apply(const MeshEvent& event, View& view, const Moment& at);
    void on_own_event(const Id& node, const MeshEvent& event, const Moment& at);
    void tell_invariant(const MeshEvent& event, const Id& viewer, const std::string& mesh, const Moment& at);
    // world_experiments.cpp
    [[nodiscard]] std::string id_named(const std::string& name) const;
    void end_fault(const Moment& at);
    // world_alerts.cpp
    void judge(const Id& id, const NodeRow* row, const Moment& at);
    void set_issues(const Id& id, std::span<const IssueFact> issues, Issues& standing, const Moment& at);
    void drop_export(const Id& id, const Moment& at);
    void set_alert(const std::string& kind, const std::string& subject, Severity severity, const std::string& text,
                   const Moment& at);
    void clear_alert(const std::string& kind, const std::string& subject);
    void check_splits(const Moment& at);
    void check_split(const std::string& mesh, base::TimePoint since);

    Version version_;
    Version first_;
    base::WallTime began_;
    ChangeTable<Id, NodeRow> nodes_;
    ChangeTable<LinkId, LinkRow> links_;
    ChangeTable<std::string, MeshRow> meshes_;
    ChangeTable<std::string, SourceRow> sources_;
    ChangeTable<std::string, AlertRow> alerts_;
    std::set<std::string> roaming_;
    std::size_t health_unknown_ = 0;
    Timeline timeline_;
    Past past_;
    std::map<Id, View> views_;
    std::map<Id, Report> reports_;
    std::map<Id, Info> infos_;
    std::map<Id, std::pair<base::TimePoint, ProcessFact>> unseen_;  // Running processes without a row, and since when.
    std::map<Id, Export> exports_;                                  // Only for members that cannot be queried directly.
    std::set<std::pair<Id, Id>> named_;  // (neighbour, reporter) pairs: the reverse index of Info::said.
    std::map<LinkId, Flow> flows_;
    std::optional<base::TimePoint> flows_step_;
    std::map<std::string, base::TimePoint> split_dirty_;  // Since when each mesh has needed a split check.
    std::set<Id> redrawn_;                                // Nodes whose links need recomputing.
    std::map<std::string, base::TimePoint> differ_since_;
    base::TimePoint split_checked_{};
    base::TimePoint tidied_{};
    std::deque<MessageSample> samples_;
    std::uint64_t last_sample_ = 0;
    base::TokenBucket sampling_;
    std::deque<std::string> experiment_news_;
    std::uint64_t last_experiment_news_ = 0;
    std::optional<TimelineEvent> fault_;  // The active fault.
    Counters counters_;
};

}  // namespace grapevine::console

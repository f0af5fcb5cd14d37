#pragma once

// Finds and lists the nodes that the directory lacks (services/common/locator.hpp), and answers such questions.
//
// Rules
//  1. A full member asks the other parents whose digests may have the type, or all of them for an id or a possible host
//     name. Each answers for its own leaves. A leaf asks its parent, which answers for the whole mesh.
//  2. The answers are signed digests, and a leaf's digest names its parent. So a parent can hide only its own leaves.
//  3. A search by name ends when all have answered, or kGathering after the first find. Later answers still count.
//  4. A name is not searched for again within kFoundFor, or within kMissingFor if nothing was found that offers its
//     service. A contact is dropped if a search finds that nobody has it. Of many that fit, an answer has random ones.
//  5. At most kAskedAtOnce parents are asked at a time. Beyond kSearchesMax, a search fails at once.
//  6. A caller of another mesh may have a leaf woken. That request is passed on once, to the leaf's parents.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kernel/node/kernel.hpp"
#include "services/common/credentials.hpp"
#include "services/common/locator.hpp"
#include "services/leaves/frames.hpp"
#include "services/leaves/parent.hpp"

namespace grapevine::services::leaves {

// These three are the resolver's (services/fabric/core/query.hpp), but a missing leaf may have attached just now.
inline constexpr base::Duration kGathering = std::chrono::milliseconds(250);
inline constexpr base::Duration kFoundFor = std::chrono::seconds(30);
inline constexpr base::Duration kMissingFor = std::chrono::milliseconds(500);
// A parent's search must end before that of its leaf, and before a gateway's asker gives up.
inline constexpr base::Duration kSearchMax = std::chrono::milliseconds(2500);
inline constexpr base::Duration kSearchOfLeafMax = std::chrono::seconds(5);
inline constexpr std::size_t kAskedAtOnce = 32;
inline constexpr std::size_t kSearchesMax = 1024;

struct SearchCounters {
    GRAPEVINE_COUNTERS(searches, unanswered, lies, busy);
};

class Search final : public node::Service, public Locator {
public:
    using OnAnswer = std::function<void(const wire::FoundLeaves&)>;

    Search(const node::Context& context, node::Attachments& attachments, const Credentials& credentials,
           const Parent& parent);

    // Lists the next page of all leaves of the mesh. `done` is called once, in a later step.
    void list(const std::optional<base::EndpointId>& after, base::TimePoint now, OnAnswer done);

    [[nodiscard]] bool needs_search(std::string_view name, Reuse reuse = Reuse::usual) const override;
    void search(std::string_view name, std::optional<base::TimePoint> deadline, OnDone done) override;
    void forget(const base::EndpointId& peer) override;
    [[nodiscard]] bool may_miss(std::string_view type) const override;

private:
    struct Flight {
        wire::FindLeaves query;
        base::TimePoint ends_at;
        std::vector<OnAnswer> waiting{};  // Emptied when the answer is given. Late finds are still taken.
        std::vector<base::EndpointId> unasked{};
        std::size_t open = 0;
        wire::FoundLeaves answer{};  // So far; without digests, which go to the contacts.
        bool has_found = false;
        bool is_partial = false;  // An answer had no room for more digests.
        base::TimePoint began{};
    };
    struct Searched {
        base::TimePoint at;
        bool has_found = false;
    };
    enum class Whose : std::uint8_t { own_leaves, all };

    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_leave() override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_contact_changed(const node::ContactChanged& change) override;
    void on_peer_down(const base::EndpointId& peer, node::PeerRole /*standing*/) override { forget(peer); }
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                          base::TimePoint now, node::Work& work) override;

    [[nodiscard]] std::vector<base::EndpointId> parents_for(std::string_view name) const;
    [[nodiscard]] std::vector<base::EndpointId> known_as(const std::string& name, Whose whose) const;
    void begin(wire::FindLeaves query, OnAnswer done, std::optional<base::TimePoint> deadline = {});
    void advance(std::uint64_t number);
    void conclude(Flight& flight);
    void drop_unconfirmed(const Flight& flight);
    void take(Flight& flight, const base::EndpointId& from, wire::FoundLeaves answer);
    void on_wake(const node::Peer& from, const wire::WakeLeaf& wake);
    void serve(node::ExchangeId exchange, const wire::FindLeaves& query);
    void answer(node::ExchangeId exchange, const std::string& name, Whose whose, wire::FoundLeaves found);

    node::Context context_;
    node::Attachments& attachments_;
    const Credentials& credentials_;
    const Parent& parent_;
    node::Outputs<std::vector<std::function<void()>>> later_;
    std::map<base::EndpointId, wire::TenantSet> parents_;  // The other members with leaves, and their types.
    std::map<std::uint64_t, Flight> flights_;
    std::map<node::ExchangeId, std::uint64_t> asked_;
    std::map<std::string, Searched, std::less<>> searched_;  // Cleared when it has kSearchesMax entries.
    std::uint64_t last_flight_ = 0;
    SearchCounters counters_;
};

}  // namespace grapevine::services::leaves

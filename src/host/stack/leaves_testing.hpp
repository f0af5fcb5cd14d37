#pragma once

// A fixture for tests of leaves between whole stacks.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "host/stack/admission_testing.hpp"
#include "host/stack/cluster_testing.hpp"
#include "host/stack/services.hpp"

namespace grapevine::stack {

using namespace std::chrono_literals;

inline constexpr const char* kLeafRelay = "https://relay.example/";

// A closed mesh. Members 0 to 2 are full; each node answers requests with its index.
class Leaves : public ::testing::Test {
protected:
    using Adjust = std::function<void(Config&)>;

    std::size_t add(const std::string& type, std::vector<std::size_t> seeds, const Adjust& adjust = {}) {
        const std::size_t index =
            cluster_.add("mesh1", type, std::move(seeds), [adjust](Config& config, const base::EndpointId& id) {
                wire::AdmissionTicket ticket = testing::ticket_for(id, 1);
                ticket.topics = wire::all_topics();
                testing::close_mesh(config, testing::signed_by(testing::authority(), ticket));
                if (adjust) adjust(config);
            });
        (void)services(index).delivery.serve("", {}, cluster_.now());
        return index;
    }
    void add_members(const Adjust& first = {}) {
        add("hub", {}, first);
        add("worker", {0});
        add("laptop", {0});
        ASSERT_TRUE(cluster_.run_until([&] { return cluster_.converged({0, 1, 2}); }, 5s));
    }
    // Nodes 0 and 1 are the gateway and the hub of the open mesh `farm`, 2 and 3 the gateway and a laptop of `office`,
    // and 4 is a leaf of the hub, behind a symmetric NAT.
    void add_two_meshes() {
        const auto add_open = [&](const std::string& mesh, const std::string& type, std::vector<std::size_t> seeds,
                                  const Adjust& adjust) {
            (void)services(cluster_.add(mesh, type, std::move(seeds), adjust)).delivery.serve("", {}, cluster_.now());
        };
        add_open("farm", "gateway", {}, [](Config&) {});
        add_open("farm", "hub", {0}, [](Config&) {});
        add_open("office", "gateway", {},
                 [&](Config& config) { config.mesh->fabric_seeds = {cluster_.stack(0).addr()}; });
        add_open("office", "laptop", {2}, [](Config&) {});
        add_open("farm", "sensor", {1}, [](Config& config) { config.mesh->is_leaf = true; });
        cluster_.put_behind(4, paths::kSymmetric);
        cluster_.stack(4).set_relays({{kLeafRelay}}, cluster_.now());
        ASSERT_TRUE(attaches(4, 5s));
        cluster_.run_for(10s);
    }
    std::size_t add_leaf(std::size_t seed, const std::string& type = "sensor") {
        return add(type, {seed}, [](Config& config) { config.mesh->is_leaf = true; });
    }
    [[nodiscard]] bool attaches(std::size_t leaf, base::Duration limit = 2s) {
        const bool has_parent = cluster_.run_until([&] { return cluster_.stack(leaf).has_neighbor(); }, limit);
        cluster_.run_for(1s);  // For the parent's digest to spread.
        return has_parent;
    }

    Services& services(std::size_t index) { return *cluster_.stack(index).services(); }
    const base::EndpointId& id(std::size_t index) { return cluster_.stack(index).id(); }
    std::string name(std::size_t index) { return cluster_.stack(index).node().own_name(); }
    std::vector<base::EndpointId> parent_of(std::size_t leaf) { return cluster_.stack(leaf).node().mesh_neighbors(); }
    std::uint64_t bytes_of(std::size_t index) {
        return cluster_.counter(index, "quic.bytes_sent") + cluster_.counter(index, "quic.bytes_received");
    }

    // Returns the index of the node that has answered, or why none has.
    std::string ask(std::size_t from, const std::string& target) {
        std::optional<std::string> result;
        const auto keep = [&](const delivery::Finished& end) {
            result = end.ending == delivery::Ending::acknowledged ? base::to_text(end.payload)
                                                                  : std::string(delivery::name(end.ending));
        };
        if (!services(from).delivery.submit({{target}, delivery::MessageKind::request, {}, {}, {}}, cluster_.now(),
                                            keep))
            return "not submitted";
        cluster_.settle(from);
        cluster_.run_until([&] { return answer_all(), result.has_value(); }, 61s);
        return result.value_or("no outcome");
    }
    void answer_all() {
        for (std::size_t i = 0; i < cluster_.size(); ++i)
            for (const Event& event : std::exchange(cluster_.member(i).events, {}))
                if (const auto* handle = report_in<delivery::Handle>(event)) {
                    services(i).delivery.answer(
                        handle->handle, {delivery::Disposition::done, base::to_bytes(std::to_string(i)), {}, {}},
                        cluster_.now());
                    cluster_.settle(i);
                }
    }

    void publish(std::size_t index, std::string_view topic, std::string_view text) {
        ASSERT_TRUE(services(index).topics.publish(topic, {}, base::as_bytes(text), std::nullopt, cluster_.now()));
        cluster_.settle(index);
    }
    services::topics::SubscriptionId subscribe(std::size_t index, const std::string& pattern) {
        wire::Cursor cursor;
        cursor.pattern = pattern;
        const auto subscription =
            services(index).topics.subscribe(cursor, wire::ReaderRole::subscriber, cluster_.now());
        cluster_.settle(index);
        return subscription.value();
    }
    // Returns the next event's payload, or an empty string.
    std::string read(std::size_t index, services::topics::SubscriptionId subscription, base::Duration limit = 5s) {
        std::string text;
        cluster_.run_until(
            [&] {
                while (text.empty()) {
                    const auto item = services(index).topics.next(subscription);
                    if (!item) break;
                    if (const auto* event = std::get_if<services::topics::Event>(&*item))
                        text = base::to_text(event->content.payload);
                }
                return !text.empty();
            },
            limit);
        cluster_.settle(index);
        return text;
    }

    testing::ClosedCluster cluster_{59};
};

}  // namespace grapevine::stack

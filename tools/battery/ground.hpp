#pragma once

// Gives the tests of `grapevine test` access to the nodes of a running `grapevine up`, and decides when an operation
// may be retried.
//
// Rules
//  1. Without faults, each operation must succeed at once, on every node.
//  2. While faults are active (tools/chaos/meanwhile.hpp), an operation may fail by its deadline. It is then retried on
//     the next node, for at most kRepeatMax.
//  3. The error `invalid` is always final. It means that a node did something forbidden, such as answering with wrong
//     bytes.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "tools/battery/visitor.hpp"
#include "tools/commands/chaos/process_cluster.hpp"

namespace grapevine::apps {

inline constexpr base::Duration kRepeatMax = std::chrono::seconds(60);

// A process that the supervisor knows.
struct Place {
    std::string name, mesh, type, data_dir;
    std::string state;         // As docs/reference/supervisor.md has it.
    bool is_asked_to = false;  // Its exit was requested.
    [[nodiscard]] bool has_ended() const { return state == "ended"; }
};

class Ground {
public:
    enum class State : std::uint8_t { calm, hurt };

    Ground(cli::Parsed parsed, ProcessCluster& cluster, std::uint64_t seed)
        : parsed_(std::move(parsed)), cluster_(cluster), seed_(seed), rng_(seed) {}

    // Lists the nodes and reseeds the RNG. A list made without faults stays in use while faults are active.
    base::Status look();
    void set_state(State state) { state_ = state; }

    // The running nodes, sorted by name, including those that do not answer.
    [[nodiscard]] const std::vector<Place>& places() const { return places_; }
    // Includes the nodes that have ended.
    [[nodiscard]] const std::vector<Place>& all_places() const { return all_places_; }
    [[nodiscard]] std::vector<std::string> meshes() const;

    // True if the mesh requires admission. Under `grapevine up`, the only outsiders admitted are gateways.
    [[nodiscard]] bool is_closed(const std::string& mesh) const;

    using Operation = std::function<base::Status(const Place&)>;
    // Runs the operation on each node. Errors name the node.
    base::Status at_each(const Operation& operation);
    // Runs the operation on one node, chosen by the seed.
    base::Status at_one(const Operation& operation);
    // The number of retries.
    [[nodiscard]] std::size_t repeated() const { return repeated_; }

    base::Result<std::unique_ptr<Visitor>> visit(const Place& place) const;
    // Sends a request to the node's control socket, and allows it `takes`. Errors: busy, if no answer came.
    [[nodiscard]] base::Result<boost::json::object> ask(const Place& place, const boost::json::object& request,
                                                        base::Duration takes = {}) const;

    // Returns between `least` and `most` bytes, inclusive.
    [[nodiscard]] base::Bytes random_bytes(std::size_t least, std::size_t most);
    [[nodiscard]] base::Rng& rng() { return rng_; }
    [[nodiscard]] std::uint64_t seed() const { return seed_; }
    [[nodiscard]] ProcessCluster& cluster() { return cluster_; }
    [[nodiscard]] const cli::Parsed& parsed() const { return parsed_; }

private:
    base::Status end_well(std::size_t first, const Operation& operation);
    [[nodiscard]] base::Duration patience() const;
    [[nodiscard]] std::filesystem::path authority_of(const std::string& mesh) const;
    [[nodiscard]] base::Result<base::Bytes> ticket_for(const std::string& mesh, const base::EndpointId& visitor) const;

    cli::Parsed parsed_;
    ProcessCluster& cluster_;
    std::uint64_t seed_;
    base::Rng rng_;
    State state_ = State::calm;
    std::string run_dir_;
    std::vector<Place> places_, all_places_;
    std::size_t repeated_ = 0;
};

}  // namespace grapevine::apps

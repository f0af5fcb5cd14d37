#include "tools/sim/eclipse.hpp"

#include <algorithm>

#include "base/overloaded.hpp"
#include "tools/sim/swarm_network.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kBroadcasts = 20;
constexpr base::Duration kBeforeEclipse = 40s;  // Time before the attack; exceeds membership::Config::walk_end_after.

// Encodes the node's number in its id, so that no table is needed.
base::EndpointId id_of(std::size_t node, base::Rng& rng) {
    base::EndpointId id;
    rng.fill(id.bytes);
    for (std::size_t i = 0; i < 3; ++i)
        id.bytes[31 - i] = static_cast<std::uint8_t>(node >> (8 * i));
    return id;
}

std::size_t node_of(const base::EndpointId& id) {
    return std::size_t{id.bytes[29]} << 16U | std::size_t{id.bytes[30]} << 8U | id.bytes[31];
}

class Eclipse final : public SwarmOwner {
public:
    explicit Eclipse(const EclipseOptions& options) : options_(options), network_(config(), options.seed, *this) {}

    std::vector<EclipseFigures> run() {
        for (std::size_t node = 0; node < options_.honest + options_.hostile; ++node)
            network_.start(network_.add(id_of(node, network_.rng()), {}));
        network_.join(0, {});
        for (std::size_t node = 1; node < options_.honest; ++node) {
            network_.join(node, {network_.id(network_.rng().index(node))});
            network_.run_for(options_.arrive_every);
        }
        network_.run_for(kBeforeEclipse);
        const base::TimePoint began = network_.now();
        for (std::size_t key = options_.honest; key < network_.size(); ++key)
            network_.at(began + network_.rng().between(0ms, options_.join_every), [this, key] { keep_joining(key); });
        std::vector<EclipseFigures> figures;
        for (const base::Duration look : options_.looks) {
            network_.run_until(std::max(network_.now(), began + look));
            figures.push_back({reached(), hostile_places(), last_hop_});
        }
        return figures;
    }

private:
    SwarmNetworkConfig config() const {
        SwarmNetworkConfig config;
        config.swarm.membership.source_of = [this](const base::EndpointId& id) {
            const std::size_t node = node_of(id);
            const std::size_t network = is_hostile(id) ? options_.honest + node % options_.networks : node;
            const auto byte = [&](unsigned shift) { return static_cast<std::uint8_t>(network >> shift); };
            return base::SocketAddr::v4(static_cast<std::uint8_t>(10 + byte(16)), byte(8), byte(0), 1, 4433);
        };
        return config;
    }
    [[nodiscard]] bool is_hostile(const base::EndpointId& id) const { return node_of(id) >= options_.honest; }

    void keep_joining(std::size_t key) {
        network_.send(key, network_.id(network_.rng().index(options_.honest)), wire::MembershipMessage{wire::Join{}});
        network_.at(network_.now() + options_.join_every, [this, key] { keep_joining(key); });
    }

    void on_message(std::size_t key, std::size_t from, const wire::SwarmMessage& message) override {
        const auto* membership = std::get_if<wire::MembershipMessage>(&message);
        if (membership == nullptr) return;
        const auto offer = [&](const base::EndpointId& to) {
            if (!is_hostile(to)) network_.send(key, to, wire::MembershipMessage{wire::Neighbor{}});
        };
        std::visit(base::Overloaded{
                       [&](const wire::Neighbor&) {
                           if (!network_.swarm(from)->membership().is_active(network_.id(key)))
                               offer(network_.id(from));
                       },
                       [&](const wire::ForwardJoin& walk) { offer(walk.peer.id); },
                       [&](const wire::Shuffle& walk) { network_.send(key, walk.origin, hostile_peers()); },
                       [](const auto&) {},
                   },
                   *membership);
    }

    wire::MembershipMessage hostile_peers() {
        wire::ShuffleReply reply;
        while (reply.nodes.size() < membership::kShuffleTakenMax)
            reply.nodes.push_back({network_.id(options_.honest + network_.rng().index(options_.hostile)), {}});
        return reply;
    }

    double reached() {
        delivered_ = 0;
        last_hop_ = 0;
        for (std::size_t number = 0; number < kBroadcasts; ++number) {
            base::Bytes content(16);
            network_.rng().fill(content);
            (void)network_.broadcast(network_.rng().index(options_.honest), std::move(content));
            network_.run_for(200ms);
        }
        network_.run_for(5s);
        return static_cast<double>(delivered_) / static_cast<double>(kBroadcasts * (options_.honest - 1));
    }

    [[nodiscard]] double hostile_places() const {
        std::size_t all = 0, hostile = 0;
        for (std::size_t node = 0; node < options_.honest; ++node) {
            for (const base::EndpointId& neighbor : network_.swarm(node)->membership().active()) {
                ++all;
                hostile += is_hostile(neighbor) ? 1 : 0;
            }
        }
        return static_cast<double>(hostile) / static_cast<double>(all);
    }

    void on_delivered(std::size_t, const broadcast::Deliver& message) override {
        ++delivered_;
        last_hop_ = std::max(last_hop_, message.scope.round.value);
    }
    void on_neighbor_up(std::size_t, const base::EndpointId&) override {}
    void on_neighbor_down(std::size_t, const base::EndpointId&) override {}
    [[nodiscard]] std::optional<base::TimePoint> deadline(std::size_t) const override { return std::nullopt; }
    void on_deadline(std::size_t) override {}

    EclipseOptions options_;
    SwarmNetwork network_;
    std::size_t delivered_ = 0;
    std::uint16_t last_hop_ = 0;
};

}  // namespace

std::vector<EclipseFigures> run_eclipse(const EclipseOptions& options) {
    return Eclipse(options).run();
}

}  // namespace grapevine::sim

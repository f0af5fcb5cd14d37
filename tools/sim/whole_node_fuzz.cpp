// A whole node, as a peer sees it. The input is a script for a peer with valid connections: frames of every kind that
// are altered, pauses, and connections that end. Nothing may crash, spin or leak, and afterwards the two honest nodes
// still deliver to each other.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/assert.hpp"
#include "host/stack/services.hpp"
#include "services/admission/wire/admission.hpp"
#include "tools/sim/stack_world.hpp"

using namespace grapevine;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t kStepsMax = 64;
constexpr std::size_t kStepBytes = 4;  // What, kind of frame, seed of its choices, number of edits. The edits follow.
constexpr base::Duration kRoundTrips = 12ms;

base::Bytes ticket_of(const base::SecretKey& authority, const base::EndpointId& id) {
    wire::AdmissionTicket ticket;
    ticket.mesh = "mesh1";
    ticket.node = id;
    ticket.expires_unix_s = sim::kWallClockStart / 1000 + 86'400;
    ticket.signed_unix_ms = sim::kWallClockStart;
    return wire::sign_ticket(authority, std::move(ticket)).envelope;
}

class Scene {
public:
    Scene(bool is_closed, bool has_ticket) : world_({1ms, 2ms}, 1) {
        world_.on_configure([this, is_closed](std::size_t node, stack::Config& config) {
            if (!is_closed) return;
            config.mesh->admission.authority = authority_.id();
            config.mesh->admission.ticket = ticket_of(authority_, world_.id(node));
        });
        world_.on_event([this](std::size_t node, const stack::Event& event) { hear(node, event); });
        for (const char* type : {"gateway", "broker"}) {
            sim::NodeSpec spec;
            spec.mesh = "mesh1";
            spec.type = type;
            if (world_.size() > 0) spec.seeds = {0};
            const std::size_t node = world_.add(std::move(spec));
            world_.start(node);
            (void)world_.stack(node).services()->delivery.serve("", delivery::Service{}, world_.now());
            campaign_.nodes.push_back(world_.addr(node));
        }
        campaign_.attack = sim::find_attack("garble");
        campaign_.mesh = "mesh1";
        campaign_.unix_time_at_zero = std::chrono::milliseconds(sim::kWallClockStart);
        if (has_ticket) campaign_.ticket_of = [this](const auto& id) { return ticket_of(authority_, id); };
        attacker_ = world_.add_hostile(campaign_, base::SocketAddr::v4(198, 51, 100, 1, 1024));
        run_for(30ms);
    }

    void step(base::ByteView head, base::ByteView edits) {
        if (head[0] >= 248) return run_for(head[1] * 20ms);
        const bool is_gossip = head[0] % 2 == 0;
        sim::HostileLink* link = connect(false);
        if (is_gossip) link = connect(true);
        if (link == nullptr) return;
        base::Rng choices(head[2]);
        if (head[0] >= 240)
            peer().endpoint.close(link->connection, head[1], "", world_.now());
        else
            sim::say_altered(peer(), *link, head[1], choices, edits);
        world_.turn(attacker_);
        run_for(head[0] % 4 < 2 ? 1ms : 4ms);
    }

    void check() {
        run_for(200ms);
        delivery::Submission request{{world_.id(0).hex()}, delivery::MessageKind::request, {1}, {}, {}};
        asked_ = world_.stack(1).services()->delivery.submit(std::move(request), world_.now())->sequence;
        world_.turn(1);
        for (int waits = 0; waits < 100 && !ending_; ++waits)
            run_for(kRoundTrips);
        GRAPEVINE_ASSERT(ending_ == delivery::Ending::acknowledged, "honest nodes still deliver to each other");
        world_.stop_all();
        GRAPEVINE_ASSERT(world_.faults().empty(), "nothing spins or leaks");
    }

private:
    sim::HostilePeer& peer() { return *world_.hostile(attacker_); }

    sim::HostileLink* connect(bool is_gossip) {
        if (auto* link = peer().link_to(campaign_.nodes[0], is_gossip, world_.now())) return link;
        world_.turn(attacker_);
        run_for(kRoundTrips);
        return peer().link_to(campaign_.nodes[0], is_gossip, world_.now());
    }

    void hear(std::size_t node, const stack::Event& event) {
        const auto* report = std::get_if<stack::DeliveryReport>(&event);
        if (const auto* handle = std::get_if<delivery::Handle>(report)) handles_.emplace_back(node, handle->handle);
        const auto* end = std::get_if<delivery::Finished>(report);
        if (end != nullptr && node == 1 && end->message == asked_) ending_ = end->ending;
    }

    void run_for(base::Duration time) {
        world_.run_until(world_.now() + time);
        for (const auto& [node, handle] : std::exchange(handles_, {})) {
            (void)world_.stack(node).services()->delivery.answer(handle, {}, world_.now());
            world_.turn(node);
        }
    }

    const base::SecretKey authority_ = *base::SecretKey::from_seed(base::Bytes(32, 200));
    sim::Campaign campaign_;
    sim::StackWorld world_;
    std::size_t attacker_ = 0;
    std::vector<std::pair<std::size_t, delivery::HandleId>> handles_;
    std::optional<delivery::MessageSequence> asked_;
    std::optional<delivery::Ending> ending_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size <= kStepBytes) return 0;
    Scene scene(data[0] % 2 == 1, data[0] % 8 != 7);
    base::ByteView script(data + 1, size - 1);
    for (std::size_t steps = 0; steps < kStepsMax && script.size() >= kStepBytes; ++steps) {
        const std::size_t edits = std::min<std::size_t>(script[3] % 4U * 3U, script.size() - kStepBytes);
        scene.step(script.first(kStepBytes), script.subspan(kStepBytes, edits));
        script = script.subspan(kStepBytes + edits);
    }
    scene.check();
    return 0;
}

#pragma once

// Closed meshes with issuers, on whole simulated nodes. Each machine has a disk for what its node keeps of admission,
// and a wall clock, which may run faster than virtual time so that months pass in a run.

#include <map>
#include <string>
#include <vector>

#include "sim/stack_world.hpp"
#include "stack/services.hpp"

namespace grapevine::sim {

class ClosedWorld {
public:
    struct Machine {
        base::EndpointId authority;
        base::Bytes ticket{}, application{};
        std::vector<wire::EndpointAddr> seeds{}, fabric_seeds{};
        std::map<std::string, base::Bytes, std::less<>> files{};
        node::KnownPeers known{};
        std::int64_t clock_ahead_s = 0;
        bool is_disk_full = false;
    };

    // The wall clocks run `pace` times as fast as virtual time.
    explicit ClosedWorld(std::uint64_t seed, std::uint64_t pace = 1);

    // Tickets of a day and a grace of a week, for all types and topics, for ten years from now.
    [[nodiscard]] wire::IssuerCertificate usual_limits() const;
    // Starts the first node of a mesh, as its issuer. Each call makes another authority.
    std::size_t init(const std::string& mesh, const std::string& type, const wire::IssuerCertificate& limits);
    void delegate(std::size_t node, wire::IssuerCertificate limits);
    wire::JoinToken invite(std::size_t issuer, const admission::InvitationTerms& terms);
    // Makes a machine that will apply with the token. It is not started.
    std::size_t add(const wire::JoinToken& token);
    // The same, and starts it.
    std::size_t join(const wire::JoinToken& token);
    void crash(std::size_t node);

    // Calls `work` with the node's services and the time, and sends what follows from it.
    template <typename Work>
    auto on(std::size_t node, Work work) {
        auto result = work(services(node), world_.now());
        world_.turn(node);
        return result;
    }
    void run_for(base::Duration time) { world_.run_until(world_.now() + time); }
    // Looks ten times a second. False: it did not come true.
    bool run_until(const std::function<bool()>& condition, base::Duration limit);

    [[nodiscard]] StackWorld& world() { return world_; }
    [[nodiscard]] Machine& machine(std::size_t node) { return machines_.at(node); }
    [[nodiscard]] stack::Services& services(std::size_t node) { return *world_.stack(node).services(); }
    [[nodiscard]] const base::SecretKey& authority_of(std::size_t node) const;
    // The true time.
    [[nodiscard]] base::WallTime wall() const { return wall_at(world_.now(), 0); }
    // Sets all wall clocks forward.
    void skip(std::chrono::seconds time) { skipped_ms_ += static_cast<std::uint64_t>(time.count()) * 1000; }
    // Whether `other` is in the directory of `node`.
    [[nodiscard]] bool knows(std::size_t node, std::size_t other) {
        return world_.stack(node).node().is_member(world_.id(other));
    }
    // Hears what StackWorld::on_event() would.
    std::function<void(std::size_t node, const stack::Event&)> listener;

private:
    [[nodiscard]] base::WallTime wall_at(base::TimePoint now, std::int64_t ahead_s) const;
    void configure(std::size_t node, stack::Config& config);

    std::uint64_t pace_;
    std::uint64_t skipped_ms_ = 0;
    base::Rng rng_;
    std::map<base::EndpointId, base::SecretKey> authorities_;
    std::map<std::size_t, Machine> machines_;
    StackWorld world_;
};

}  // namespace grapevine::sim

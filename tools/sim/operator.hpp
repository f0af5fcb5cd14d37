#pragma once

// Simulates the operator of closed meshes in a StackWorld: `init`, `invite`, `join` and `mesh delegate`. It holds the
// authorities' keys. Each of its nodes has a disk.

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include "host/stack/services.hpp"
#include "services/admission/wire/join_token.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

class Operator {
public:
    // The world outlives this.
    explicit Operator(StackWorld& world) : world_(world) {}

    // Returns limits that allow all types and topics, and expire in ten years.
    [[nodiscard]] wire::IssuerCertificate usual_limits(std::chrono::seconds ticket_life = std::chrono::days(1),
                                                       std::chrono::seconds grace = std::chrono::days(7)) const;

    // These two prepare a powered-off machine.
    void install_first(std::size_t node, const base::SecretKey& authority, wire::IssuerCertificate limits);
    void install(std::size_t node, const wire::JoinToken& token);
    base::Result<wire::JoinToken> try_invite(std::size_t issuer, const admission::InvitationTerms& terms);
    base::Status try_delegate(std::size_t node, wire::IssuerCertificate limits);

    // Variants that assume success. init() creates an authority and a machine, and starts the machine.
    std::size_t init(const std::string& mesh, const std::string& type, const wire::IssuerCertificate& limits);
    wire::JoinToken invite(std::size_t issuer, const admission::InvitationTerms& terms);
    void delegate(std::size_t node, const wire::IssuerCertificate& limits);
    // Creates a machine that will ask to join with the token. join() also starts it.
    std::size_t add(const wire::JoinToken& token);
    std::size_t join(const wire::JoinToken& token);
    void crash(std::size_t node) { world_.crash(node, Host::silent); }

    // Calls `work` with the node's services and the time, and then sends the resulting packets.
    template <typename Work>
    auto on(std::size_t node, Work work) {
        auto result = work(services(node), world_.now());
        world_.turn(node);
        return result;
    }
    void run_for(base::Duration time) { world_.run_until(world_.now() + time); }
    // Polls `condition` ten times a second. Returns false on timeout.
    bool run_until(const std::function<bool()>& condition, base::Duration limit);

    [[nodiscard]] StackWorld& world() { return world_; }
    [[nodiscard]] stack::Services& services(std::size_t node) { return *world_.stack(node).services(); }
    [[nodiscard]] Disk& disk(std::size_t node) { return *world_.installed(node).disk; }
    // Empty if the node's disk has no ticket.
    [[nodiscard]] base::Bytes saved_ticket(std::size_t node);
    [[nodiscard]] const base::SecretKey& authority_of(std::size_t node) const;
    // Whether `other` is in the directory of `node`.
    [[nodiscard]] bool knows(std::size_t node, std::size_t other) {
        return world_.stack(node).node().is_member(world_.id(other));
    }

private:
    [[nodiscard]] wire::SignedCertificate certify(std::size_t node, wire::IssuerCertificate limits) const;

    StackWorld& world_;
    std::map<std::string, base::SecretKey> authorities_;  // By their ids in hex.
};

}  // namespace grapevine::sim

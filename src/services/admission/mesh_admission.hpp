#pragma once

// Applies the decisions of admission::Gatekeeper to a node: which peers may have sessions, digests and gossip links. In
// this file a ticket is an admission ticket, and a *grant* is the record that one was accepted.
//
// Rules
//  1. An open mesh asks for no tickets and keeps no state here. A peer that names this mesh is a member, and any other
//     is a visitor.
//  2. In a closed mesh, a peer needs a ticket for its role, member or visitor. A node of another mesh that we dialled
//     is a *host*: it answers us, but may not send requests.
//  3. Anybody can compute a mesh's swarm from its name, and HyParView answers a Join with ids. So a closed mesh gossips
//     only with *acquaintances*, peers with which it has exchanged hellos and tickets. Up to kHeldMessagesMax messages
//     for each of kIntroductionsMax peers wait for that. Gossip from a peer without a grant is dropped unread, and the
//     peer is disconnected.
//  4. An acquaintance ends with its link, because the peer may have restarted. Either side can begin it. A peer with a
//     grant that sends gossip is an acquaintance too, since it must have checked this node.
//  5. A grant is released when no directory entry, session or acquaintance needs it any more.
//  6. A member's grant comes from the ticket in its digest or in its hello.
//  7. The wall clock is read only to check a ticket.
//  8. A hello to another mesh carries the ticket for that mesh, if there is one. If the peer's mesh is unknown, a node
//     of a closed mesh shows its own mesh's ticket. A node of an open mesh that holds a ticket for just one other mesh
//     shows it to all outsiders; tickets are not secret.
//  9. The authorities of other closed meshes come from the backbone, and their gateways and members are checked against
//     them. Their revocations are not known here, except the records of a peered mesh. So an expelled node can be
//     found until its digest is stale, although its mesh no longer returns it in lookups.
// 10. A mesh changes its authority in three steps, with no time limit. Every node trusts the new authority too; then
//     every node gets a new ticket; then every node distrusts the old authority. Nobody is expelled in between.
// 11. The application's swarms are for admitted peers only. Its protocols are for members, and for visitors that have a
//     session. A served relay is for clients that show a ticket. Strangers can use only what AdmissionConfig::open
//     names, and a gateway's backbone.
// 12. A relay also takes those who need it to reach an issuer: a node whose ticket can still be renewed, or was
//     replaced while it was away, and one that applies to a member that is an issuer, until its token expires.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "base/verification_memo.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/node/node_types.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "services/admission/admission_events.hpp"
#include "services/admission/core/gatekeeper.hpp"
#include "services/admission/core/mesh_clock.hpp"
#include "services/fabric/core/fabric_types.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services {

inline constexpr std::size_t kIntroductionsMax = 128;  // Concurrent hellos; beyond it, messages are dropped.
inline constexpr std::size_t kHeldMessagesMax = 16;    // Held per peer; further messages are dropped.
// Limit on acquaintances. When full, the oldest is dropped, and needs a new hello before its next message.
inline constexpr std::size_t kAcquaintancesMax = 1024;
// Limit on peers known to be in other meshes. When full, the table is cleared.
inline constexpr std::size_t kHostsMax = 1024;
inline constexpr std::size_t kVisitsMax = 256;    // Meshes with a visitor ticket; adding more fails.
inline constexpr std::size_t kProgramsMax = 256;  // Programs of one member that have a session here. Our own choice.

struct AdmissionCounters {
    GRAPEVINE_COUNTERS(strangers,      // Gossip dropped because its sender has no grant.
                       introductions,  // Hello exchanges started.
                       introductions_failed,
                       held_dropped,  // Outgoing messages dropped because they could not be held.
                       put_out);      // Members and visitors that were cut off, for whatever reason.
    std::array<std::uint64_t, admission::kCauses> foreign_denied{};  // Gateways and members of other meshes.
};

class MeshAdmission final : public directory::Admission, public fabric::Admits {
public:
    enum class Entry : std::uint8_t { present, absent };  // Whether the peer is in the directory, or a contact.

    MeshAdmission(const base::EndpointId& self, const node::MeshConfig& config);
    void start(base::TimePoint now);

    [[nodiscard]] bool closed() const { return gatekeeper_.closed(); }
    // The ticket that this node presents in its own mesh; empty if none.
    [[nodiscard]] const base::Bytes& own_ticket() const { return gatekeeper_.policy().own_ticket; }
    // Record and look up the mesh of a peer in another mesh. mesh_of() returns null if it is unknown.
    void learn_mesh(const base::EndpointId& peer, std::string_view mesh);
    [[nodiscard]] const std::string* mesh_of(const base::EndpointId& peer) const;
    [[nodiscard]] base::Bytes ticket_for(const base::EndpointId& peer, Entry entry) const;

    // Stores a ticket for another mesh. Fails if it is not for this node, has expired, or would exceed kVisitsMax.
    base::Status set_visit(const wire::SignedTicket& ticket, base::TimePoint now);

    [[nodiscard]] node::Judgement greet(const base::EndpointId& peer, const wire::Hello& hello, node::Caller caller,
                                        base::TimePoint now);
    // directory::Admission.
    bool admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) override;
    // See Credentials.
    [[nodiscard]] base::ByteView ticket_of(const base::EndpointId& peer) const;
    [[nodiscard]] std::vector<base::ByteView> visit_tickets() const;
    [[nodiscard]] bool is_member(const base::EndpointId& peer) const;
    [[nodiscard]] bool is_full_member(const base::EndpointId& peer) const;  // Its ticket is not limited to a leaf.
    // Admission checks for nodes of other meshes. They use the time that was last passed to at().
    fabric::Admission originator(const base::EndpointId& signer, std::string_view mesh,
                                 const base::EndpointId& authority, base::ByteView ticket) override;
    fabric::Admission member(const wire::SignedMessage& digest, const base::EndpointId& authority) override;
    // Like member(), for a digest taken from a signed message that was already verified.
    fabric::Admission admits_foreign(const base::EndpointId& author, const wire::Digest& digest,
                                     const base::EndpointId& authority);
    // Whether the peer has a member or visitor grant. Always true in an open mesh.
    [[nodiscard]] bool is_guest(const base::EndpointId& peer) const;
    // Returns the authority of this node's visitor ticket for `mesh`, if it has one.
    [[nodiscard]] std::optional<base::EndpointId> authority_of_visit(std::string_view mesh) const;
    void at(base::TimePoint now) { now_ = now; }

    // Whether everybody may use `name`, which is an ALPN or a swarm id in hex.
    [[nodiscard]] bool is_open(std::string_view name) const;
    [[nodiscard]] base::Status examine_guest(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                             base::TimePoint now);

    struct Held {
        base::SwarmId swarm;
        wire::SwarmMessage message;
    };
    enum class Hold : std::uint8_t { waits, begins, full };
    [[nodiscard]] Hold hold(const base::EndpointId& peer, Held message);
    [[nodiscard]] bool is_acquainted(const base::EndpointId& peer) const { return acquaintances_.contains(peer); }
    [[nodiscard]] bool is_introducing(const base::EndpointId& peer) const { return held_.contains(peer); }
    [[nodiscard]] bool holds_for(const base::EndpointId& peer, const base::SwarmId& swarm) const {
        return is_introducing(peer) && std::ranges::count(held_.at(peer), swarm, &Held::swarm) > 0;
    }
    // Marks the peer as an acquaintance and returns the messages held for it.
    std::vector<Held> acquaint(const base::EndpointId& peer);
    void give_up(const base::EndpointId& peer) { held_.erase(peer); }
    // Call when the link to the peer is gone.
    void forget(const base::EndpointId& peer);
    void count_stranger() { ++counters_.strangers; }
    void count_failed() { ++counters_.introductions_failed; }
    void count_expelled() { ++counters_.put_out; }

    void session_began(const base::EndpointId& peer, node::PeerRole standing);
    void session_ended(const base::EndpointId& peer, node::PeerRole standing);
    void release_unused(const base::EndpointId& peer, Entry entry);

    // These forward to the gatekeeper. The caller carries out the effects.
    base::Status set_policy(admission::Policy policy, base::TimePoint now, admission::Effects& out) {
        return gatekeeper_.set_policy(std::move(policy), now, wall(now), out);
    }
    void on_deadline(base::TimePoint now, admission::Effects& out) { gatekeeper_.on_deadline(now, wall(now), out); }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return gatekeeper_.next_deadline(); }

    [[nodiscard]] std::vector<base::EndpointId> acquaintances() const;
    [[nodiscard]] admission::Policy policy(std::optional<base::EndpointId> authority, base::Bytes ticket) const;
    [[nodiscard]] AdmissionView view() const;
    [[nodiscard]] const admission::Gatekeeper& gatekeeper() const { return gatekeeper_; }
    [[nodiscard]] admission::Gatekeeper& gatekeeper() { return gatekeeper_; }
    // The request that this node presents in place of a ticket. Empty if it has a ticket, or has no join token.
    [[nodiscard]] base::ByteView application() const { return own_ticket().empty() ? application_ : base::ByteView(); }
    [[nodiscard]] const AdmissionCounters& counters() const { return counters_; }
    // wall() is the time by which tickets expire, and estimate() the one by which they are signed and renewed.
    [[nodiscard]] base::WallTime wall(base::TimePoint now) const;
    [[nodiscard]] base::WallTime estimate(base::TimePoint now) const;
    [[nodiscard]] admission::MeshClock::Reading reading(base::TimePoint now) const;
    [[nodiscard]] const admission::MeshClock& clock() const { return clock_; }
    [[nodiscard]] admission::MeshClock& clock() { return clock_; }

private:
    [[nodiscard]] fabric::Admission judge_foreign(std::string_view mesh, const base::EndpointId& authority,
                                                  const admission::Applicant& applicant);
    [[nodiscard]] base::Status examine_applicant(const base::EndpointId& peer, base::ByteView envelope,
                                                 base::TimePoint now);
    [[nodiscard]] std::size_t other_programs(const base::EndpointId& principal, const base::EndpointId& besides) const;
    [[nodiscard]] bool stands(const base::EndpointId& peer, admission::Use use, Entry entry) const;
    [[nodiscard]] static admission::Gatekeeper make_gatekeeper(const base::EndpointId& self,
                                                               const node::MeshConfig& config);

    std::string mesh_;
    std::vector<std::string> open_;
    base::Bytes application_;
    node::WallClock wall_;
    base::WallTime started_wall_;
    std::optional<base::WallTime> known_time_;
    std::optional<base::TimePoint> started_;
    admission::MeshClock clock_;
    admission::Gatekeeper gatekeeper_;
    std::map<base::EndpointId, std::vector<Held>> held_;
    std::map<base::EndpointId, std::uint64_t> acquaintances_;  // The value is the key in by_age_.
    std::map<std::uint64_t, base::EndpointId> by_age_;
    std::uint64_t next_age_ = 0;
    std::map<admission::Holder, std::size_t> sessions_;
    std::map<std::string, base::Bytes, std::less<>> visits_;
    std::map<base::EndpointId, std::string> hosts_;  // The mesh of each peer outside ours.
    base::VerificationMemo others_;                  // Signature cache for other meshes' tickets.
    base::TimePoint now_;
    AdmissionCounters counters_;
};

// Checks that this configuration lets the node be admitted. Call it before creating the node, because a node with a bad
// ticket still starts but finds no peers.
base::Status check_admission(const base::EndpointId& self, const node::MeshConfig& config);

}  // namespace grapevine::services

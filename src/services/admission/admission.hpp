#pragma once

// The admission service keeps a closed mesh closed. It checks hellos, digests and gossip for the kernel, spreads
// records, and expels peers whose admission has ended. mesh_admission.hpp has the rules.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/token_bucket.hpp"
#include "kernel/node/kernel.hpp"
#include "services/admission/host_names.hpp"
#include "services/admission/mesh_admission.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/admission_messages.hpp"
#include "services/common/credentials.hpp"

namespace grapevine::services {

class Admission final : public node::Service, public Credentials, private node::Gate {
public:
    Admission(const node::Context& context, node::Overlay& overlay, std::function<void(AdmissionReport)> report);

    // Replaces the authority and this node's ticket, and expels peers that are no longer admitted. An absent authority
    // opens the mesh. Fails without changing anything if the ticket is unusable.
    base::Status set_admission(const std::optional<base::EndpointId>& authority, base::Bytes ticket,
                               base::TimePoint now);
    // Installs a member or visitor ticket for this node, which takes the type that an issuer's ticket names. Fails
    // if the ticket is invalid or this node's mesh is open.
    base::Status take_ticket(const wire::SignedTicket& ticket, base::TimePoint now);
    // These rotate the mesh's authority. They fail if the mesh is open, if a third authority would be trusted, or if
    // the authority behind this node's ticket would be distrusted.
    base::Status trust(const base::EndpointId& authority, base::TimePoint now);
    base::Status distrust(const base::EndpointId& authority, base::TimePoint now);
    // Reports that a peer was denied access, at a limited rate.
    void on_denied(const base::EndpointId& peer, std::string_view why, base::TimePoint now);

    [[nodiscard]] AdmissionView view() const { return state_.view(); }
    // The members that distrust() would expel.
    [[nodiscard]] std::vector<base::EndpointId> members_by(const base::EndpointId& authority) const;
    // The ticket to present in our hello to the peer; empty if none.
    [[nodiscard]] base::Bytes ticket_for(const base::EndpointId& peer) const {
        return state_.ticket_for(peer, entry_of(peer));
    }
    // Returns the peer's mesh, or null if the peer is not known to belong to another mesh.
    [[nodiscard]] const std::string* mesh_of(const base::EndpointId& peer) const { return state_.mesh_of(peer); }
    // Whether the peer may connect to a protocol of the application.
    [[nodiscard]] bool admits_to_protocol(const base::EndpointId& peer, std::string_view alpn) const {
        return state_.is_open(alpn) || state_.is_guest(peer);
    }
    // Whether the peer may use this node's relay, as a member or with one of `tickets`. The error is meant for the
    // peer.
    [[nodiscard]] base::Status admits_to_relay(const base::EndpointId& peer, const std::vector<base::Bytes>& tickets,
                                               base::TimePoint now);

    // For the other services of this folder.
    [[nodiscard]] admission::Roster& roster() { return roster_; }
    [[nodiscard]] const HostNames& names() const { return names_; }
    void set_catching_up(bool is_catching_up);
    [[nodiscard]] MeshAdmission& state() { return present(); }
    [[nodiscard]] const MeshAdmission& state() const { return state_; }
    // Like Gatekeeper::take_record(). If `learned` is set, the record is restored from before a restart, and is not
    // new.
    base::Result<bool> take_record(base::ByteView envelope, std::optional<base::WallTime> learned = {});
    // Takes the new ticket of a connected peer. If that is denied, the earlier grant stays until it expires.
    void take_shown_ticket(const node::Peer& peer, base::ByteView ticket);
    // `listener` is called for each new record, in a later step.
    void on_record(std::function<void(const wire::SignedRecord&)> listener) {
        record_listeners_.push_back(std::move(listener));
    }
    // Called with the credential from a refused hello for this mesh. Any answer is sent with the refusal.
    using SecondChance = std::function<std::optional<wire::TicketAnswer>(const base::EndpointId&, base::ByteView)>;
    void set_second_chance(SecondChance second_chance) { second_chance_ = std::move(second_chance); }

    // Credentials.
    [[nodiscard]] std::optional<base::EndpointId> authority() const override {
        return state_.gatekeeper().policy().authority;
    }
    [[nodiscard]] const base::Bytes& own_ticket() const override { return state_.own_ticket(); }
    void on_change(std::function<void()> listener) override { listeners_.push_back(std::move(listener)); }
    void on_removal(RemovalListener listener) override;
    void on_any_record(std::function<void(base::ByteView)> listener) override {
        on_record([listener = std::move(listener)](const wire::SignedRecord& record) { listener(record.envelope); });
    }
    [[nodiscard]] std::vector<base::EndpointId> hosts_called(const std::string& host) const override {
        return names_.called(host);
    }
    [[nodiscard]] bool is_member(const base::EndpointId& peer) const override { return state_.is_member(peer); }
    [[nodiscard]] bool is_guest(const base::EndpointId& peer) const override { return state_.is_guest(peer); }
    [[nodiscard]] base::ByteView ticket_of(const base::EndpointId& peer) const override {
        return state_.ticket_of(peer);
    }
    [[nodiscard]] wire::Control control_of(const base::EndpointId& peer) const override;
    [[nodiscard]] bool trusts(const base::EndpointId& authority) const override {
        return state_.gatekeeper().trusts(authority);
    }
    [[nodiscard]] std::string host_of(const base::EndpointId& member) const override { return names_.host_of(member); }
    [[nodiscard]] base::Result<std::string> meaning_of(const std::string& who, Hosts hosts) const override {
        return names_.meaning_of(who, hosts);
    }
    [[nodiscard]] bool is_removed(const base::EndpointId& node) const override { return names_.is_removed(node); }
    [[nodiscard]] bool is_catching_up() const override { return is_catching_up_; }
    [[nodiscard]] std::vector<base::ByteView> visit_tickets() const override { return state_.visit_tickets(); }
    fabric::Admission admits_foreign(const base::EndpointId& author, const wire::Digest& digest,
                                     const base::EndpointId& authority) override {
        return present().admits_foreign(author, digest, authority);
    }
    fabric::Admission originator(const base::EndpointId& signer, std::string_view mesh,
                                 const base::EndpointId& authority, base::ByteView ticket) override {
        return present().originator(signer, mesh, authority, ticket);
    }
    fabric::Admission member(const wire::SignedMessage& digest, const base::EndpointId& authority) override {
        return present().member(digest, authority);
    }
    [[nodiscard]] std::optional<base::EndpointId> authority_of_visit(std::string_view mesh) const override {
        return state_.authority_of_visit(mesh);
    }
    [[nodiscard]] const wire::Peering* peering(std::string_view mesh) const override {
        return state_.gatekeeper().peering(mesh);
    }
    [[nodiscard]] std::vector<fabric::Pin> pins() const override;
    void learn_mesh(const base::EndpointId& peer, std::string_view mesh) override { state_.learn_mesh(peer, mesh); }

private:
    struct Denial {
        std::string why;
        base::TimePoint told;
    };

    struct Host {
        std::string mesh;
        base::Bytes ticket;  // Of its last hello, or of a record since.
        int sessions = 0;
    };

    // Implements node::Service.
    void on_start() override { state_.start(kernel_.now()); }
    void on_deadline(base::Now now, node::Work&) override { state_.on_deadline(now, wanted_); }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override { return state_.next_deadline(); }
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_peer_up(const node::Peer& peer, base::TimePoint now, node::Work& work) override;
    void on_peer_down(const base::EndpointId& peer, node::PeerRole standing) override;
    void on_refused(const base::EndpointId& peer, const wire::Refused& refusal) override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_contact_changed(const node::ContactChanged& change) override {
        state_.release_unused(change.id, entry_of(change.id));
    }

    // Implements node::Gate.
    bool admits(const base::EndpointId& author, const wire::Digest& digest, base::TimePoint now) override;
    [[nodiscard]] base::Result<std::string> full_name(std::string_view name) const override {
        return names_.full_name(name);
    }
    [[nodiscard]] bool is_banned(const base::EndpointId& peer) const override {
        return state_.closed() && state_.gatekeeper().records().is_revoked(*authority(), peer);
    }
    [[nodiscard]] bool is_closed() const override { return state_.closed(); }
    node::Judgement greet(const base::EndpointId& peer, const wire::Hello& hello, node::Caller caller) override;
    bool may_receive(const base::EndpointId& from, const base::SwarmId& swarm,
                     const wire::SwarmMessage& message) override;
    void hold_back(std::vector<base::EndpointId>& to, const base::SwarmId& swarm,
                   const wire::SwarmMessage& message) override;
    void on_introduced(const base::EndpointId& peer, const std::string& error) override;
    void on_link_gone(const base::EndpointId& peer) override;

    [[nodiscard]] MeshAdmission& present();
    [[nodiscard]] MeshAdmission::Entry entry_of(const base::EndpointId& peer) const;
    [[nodiscard]] bool is_closed_swarm(const base::SwarmId& swarm) const;
    [[nodiscard]] std::vector<base::SwarmId> closed_swarms() const;  // Only those that this node has joined.
    void say_to_stranger(const base::EndpointId& to, const base::SwarmId& swarm, const wire::SwarmMessage& message);
    void acquaint(const base::EndpointId& peer);
    void carry_out(admission::Effects& effects);
    base::Status set_policy(admission::Policy policy);
    void put_out(const admission::Holder& holder, std::string_view why);
    [[nodiscard]] bool holds(const base::EndpointId& peer, base::ByteView ticket) const;
    [[nodiscard]] bool narrows(const base::EndpointId& peer, base::ByteView ticket) const;
    [[nodiscard]] bool is_removed_host(const base::EndpointId& id, const Host& host) const;
    // Returns false if it was removed.
    [[nodiscard]] bool take_host(const base::EndpointId& id, const wire::Hello& hello);
    void review_hosts(const wire::SignedRecord& record);
    void end_grant(const admission::Holder& holder, std::string_view why);
    void expel_unadmitted();
    void take_successor();
    void on_own_ticket_lost(admission::Cause cause);
    void on_record_taken(base::ByteView envelope);
    // Sends the full message to revoked neighbours, which would be disconnected before they could request it.
    void tell_revoked(const admission::Effects& effects, const base::Bytes& message);
    void cut_off(const base::EndpointId& peer);

    node::Kernel& kernel_;
    node::Work& work_;
    const node::MeshConfig& config_;
    const directory::Directory& directory_;
    node::Overlay& overlay_;
    std::function<void(AdmissionReport)> report_;
    MeshAdmission state_;
    admission::Roster roster_;  // Issuing keeps it up to date.
    HostNames names_{roster_, state_.gatekeeper(), directory_};
    bool is_catching_up_;
    node::Outputs<admission::Effects> wanted_;
    std::vector<std::function<void()>> listeners_;
    std::vector<std::function<void(const wire::SignedRecord&)>> record_listeners_;
    SecondChance second_chance_;
    std::map<base::EndpointId, Denial> denials_;  // The most recent denials; at most kDenialsKept.
    std::map<base::EndpointId, Host> hosts_;      // The nodes of other meshes that this one has dialled.
    base::TokenBucket denials_told_, refusals_told_;
};

}  // namespace grapevine::services

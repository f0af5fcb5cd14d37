#pragma once

// What the kernel offers to services (service.hpp). Each service gets a Context. Only those that manage gossip or
// membership also get the Overlay.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/timeout.hpp"
#include "kernel/directory/directory.hpp"
#include "kernel/node/gossip.hpp"
#include "kernel/node/rate_limits.hpp"
#include "kernel/node/service.hpp"
#include "kernel/node/tracer.hpp"
#include "kernel/node/work.hpp"
#include "net/paths/address_book.hpp"
#include "net/paths/seeds.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::node {

class Kernel {
public:
    // A scope guard for every function called from outside the node. It sets the time, and runs the queued work when
    // destroyed. If guards are nested, only the outermost has an effect.
    class [[nodiscard]] Input {
    public:
        Input(Kernel& kernel, base::TimePoint now) : kernel_(kernel) { kernel_.begin_input(now); }
        ~Input() noexcept(false) { kernel_.end_input(); }
        Input(const Input&) = delete;
        Input& operator=(const Input&) = delete;

    private:
        Kernel& kernel_;
    };

    // The time of the current input.
    [[nodiscard]] virtual base::Now now() const = 0;
    [[nodiscard]] virtual bool has_left() const = 0;
    // Carries out all queued work at once. Only for a function that holds the outermost Input.
    virtual void run_queued() = 0;
    // Expands a name that leaves out the mesh, or that is a host name, to "mesh.type" or "mesh.type.digits". Returns
    // all other names as they are. Fails with `invalid` if it may mean several things.
    [[nodiscard]] virtual base::Result<std::string> full_name(std::string_view name) const = 0;
    // Counts one frame against the peer's rate limit. Returns false if the peer is over the limit.
    [[nodiscard]] virtual bool is_within_rate(const base::EndpointId& peer, FrameClass frames) = 0;
    // Records the address of a peer that is not in the directory.
    virtual void learn_address(const wire::EndpointAddr& addr, paths::AddressSource source) = 0;
    // A leaf's only neighbour is its parent. Valid until the end of the present step.
    [[nodiscard]] virtual const std::vector<base::EndpointId>& mesh_neighbors() const = 0;
    // The digest of a node in the directory or among the contacts, or null. Valid until the end of the present step.
    [[nodiscard]] virtual const wire::Digest* digest_of(const base::EndpointId& id) const = 0;
    // Whether the node has seeds or remembered members, but has not yet fetched the directory; or has seeds, and has
    // lost all its neighbours. Its directory may then lack members that run.
    [[nodiscard]] virtual bool is_joining() const = 0;
    // Sets the application's service names in this node's digest. They must pass wire::check_services().
    virtual void offer(std::vector<std::string> services) = 0;
    // Sets the event logs advertised in this node's digest.
    virtual void offer(const wire::Holdings& holdings) = 0;

protected:
    ~Kernel() = default;

private:
    virtual void begin_input(base::TimePoint now) = 0;
    virtual void end_input() = 0;
};

// Everything that these fields refer to outlives the service.
struct Context {
    Kernel& kernel;
    Work& work;
    const base::SecretKey& key;
    const MeshConfig& config;
    const directory::Directory& directory;
    const Contacts& contacts;
    base::Rng& rng;
    telemetry::Ledger& ledger;
};

// Decides which peers the node communicates with. Without a gate, the mesh is open.
class Gate : public directory::Admission {
public:
    [[nodiscard]] virtual bool is_closed() const = 0;
    [[nodiscard]] virtual bool is_member(const base::EndpointId& peer) const = 0;
    [[nodiscard]] virtual const base::Bytes& own_ticket() const = 0;
    [[nodiscard]] virtual base::Result<std::string> full_name(std::string_view name) const = 0;  // See Kernel.
    // Whether the peer can never be admitted again.
    [[nodiscard]] virtual bool is_banned(const base::EndpointId& peer) const = 0;
    [[nodiscard]] virtual Judgement greet(const base::EndpointId& peer, const wire::Hello& hello, Caller caller) = 0;
    // Returns false if the gossip message must be dropped.
    [[nodiscard]] virtual bool may_receive(const base::EndpointId& from, const base::SwarmId& swarm,
                                           const wire::SwarmMessage& message) = 0;
    // Removes from `to` the peers that may not get the message yet.
    virtual void hold_back(std::vector<base::EndpointId>& to, const base::SwarmId& swarm,
                           const wire::SwarmMessage& message) = 0;
    // Called when Overlay::introduce() completes. `error` is empty if hellos were exchanged.
    virtual void on_introduced(const base::EndpointId& peer, const std::string& error) = 0;
    // The gossip link to the peer is gone, or about to be.
    virtual void on_link_gone(const base::EndpointId& peer) = 0;
};

struct ReservedSwarm {
    base::SwarmId id;
    std::string name;               // Used in the names of counters.
    base::Duration dispatch_max{};  // As broadcast::Config::dispatch_timeout_max.
};

class Overlay {
public:
    [[nodiscard]] virtual const Gossip& gossip() const = 0;
    [[nodiscard]] virtual const base::SwarmId& mesh_swarm() const = 0;
    // Routes the swarm's messages and neighbour events to `owner`. Applications cannot use the swarm.
    virtual void reserve_swarm(const ReservedSwarm& swarm, Service& owner) = 0;
    [[nodiscard]] virtual bool is_reserved(const base::SwarmId& swarm) const = 0;

    // enter_swarm() retries its seeds for ever. join_via() tries its peer once.
    virtual base::Status enter_swarm(const base::SwarmId& swarm, const std::vector<wire::EndpointAddr>& seeds) = 0;
    virtual void join_via(const base::SwarmId& swarm, const wire::EndpointAddr& peer, paths::AddressSource source) = 0;
    virtual void exit_swarm(const base::SwarmId& swarm) = 0;
    [[nodiscard]] virtual std::vector<paths::SeedProgress> seeds_of(const base::SwarmId& swarm) const = 0;
    virtual void broadcast_on(const base::SwarmId& swarm, base::Bytes content) = 0;
    // Sends a full message directly to one peer, bypassing the broadcast tree.
    virtual void send_whole(const base::EndpointId& peer, const base::SwarmId& swarm, const base::Bytes& content,
                            wire::ScopeKind scope) = 0;

    // The methods below are meant for a Gate.
    virtual void set_gate(Gate& gate) = 0;
    // Sets this node's admission ticket, and the type that it grants.
    virtual void set_ticket(base::Bytes ticket, const std::string& type) = 0;
    virtual void drop_seed(const base::EndpointId& seed) = 0;
    // Exchanges hellos with the peer. Gate::on_introduced() follows.
    virtual void introduce(const base::EndpointId& peer) = 0;
    // Reports the peer as lost in these swarms. If it is a seed, it is retried later.
    virtual void fail_joins(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer,
                            const std::string& reason) = 0;
    // Removes the peer from the directory and from all views of these swarms.
    virtual void expel(const std::vector<base::SwarmId>& swarms, const base::EndpointId& peer) = 0;
    // Keeps trying to contact an expelled peer that may return, as for any lost member.
    virtual void remember(const wire::EndpointAddr& peer) = 0;

protected:
    ~Overlay() = default;
};

// What the kernel offers to the service that attaches leaves to their parents.
class Attachments {
public:
    // Verifies a digest and adds it to the contacts. An attached leaf must be its author and name this node. A leaf
    // that was found must name `from`, unless that is this node's own parent. Returns the author.
    virtual base::Result<base::EndpointId> add_contact(const base::EndpointId& from, base::ByteView envelope,
                                                       ContactSource source) = 0;
    // Does nothing if the contact has another source.
    virtual void remove_contact(const base::EndpointId& id, ContactSource source) = 0;

    // The methods below are for a leaf.
    // Makes this node's digest name the peer as its parent.
    virtual void name_parent(const base::EndpointId& peer) = 0;
    virtual void on_attached(const base::EndpointId& parent) = 0;
    // An attempt has failed, or the parent is lost. Service::on_join_wanted() follows, with backoff.
    virtual void on_detached(const base::EndpointId& peer, const std::string& reason) = 0;
    // Takes what a full member would get by gossip: a digest, or a message for a service.
    virtual void take_from_parent(const base::EndpointId& parent, base::ByteView message) = 0;
    virtual void unlist(const base::EndpointId& member) = 0;
    // Keeps proposing the peer as a parent while this node has none.
    virtual void remember(const wire::EndpointAddr& peer) = 0;

protected:
    ~Attachments() = default;
};

}  // namespace grapevine::node

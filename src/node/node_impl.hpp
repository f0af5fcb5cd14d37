#pragma once

// The inside of Node: who owns what, and how the cores' effects become each other's inputs. Every input is handled to
// its end before it returns: what it makes the cores want waits in one queue (work.hpp) and is carried out in turn.
//
// node.cpp has topics and links, and Node's own functions; the other parts of a mesh have their own: directory and
// seeds (node_mesh.cpp), other meshes (node_fabric.cpp), messages (node_delivery.cpp), publications (node_publish.cpp),
// who may be in the mesh (node_admission.cpp), watching and being watched (node_watch.cpp), limits of gossip
// (node_strangers.cpp). What peers say on exchanges is for the services (service.hpp).

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "admission/rate_limits.hpp"
#include "base/token_bucket.hpp"
#include "directory/directory.hpp"
#include "node/delivery_spans.hpp"
#include "node/directory_exchanges.hpp"
#include "node/gossip.hpp"
#include "node/hole_punching.hpp"
#include "node/local_health.hpp"
#include "node/mesh_admission.hpp"
#include "node/mesh_delivery.hpp"
#include "node/mesh_fabric.hpp"
#include "node/mesh_publications.hpp"
#include "node/mesh_watches.hpp"
#include "node/node.hpp"
#include "node/pings.hpp"
#include "node/questions.hpp"
#include "node/revocation_lists.hpp"
#include "node/service.hpp"
#include "node/tracer.hpp"
#include "node/watch_server.hpp"
#include "node/work.hpp"
#include "paths/address_book.hpp"
#include "paths/link_monitor.hpp"
#include "paths/observed_addresses.hpp"
#include "paths/remembered.hpp"
#include "paths/seeds.hpp"

namespace grapevine::node {

// How a member is known, as users read it: whether an exchange was the first makes no difference to them.
inline std::string text_of(directory::Source source) {
    return source == directory::Source::bootstrap ? "sync" : std::string(name(source));
}

struct ServiceCounters {
    std::uint64_t refused_rate = 0, refused_visitor = 0, refused_host = 0;
    std::uint64_t refused_stray = 0;  // Broadcasts of peers that are no neighbours, or not meant for the whole mesh.
};

class Node::Impl {
public:
    Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);

    // Runs `input()`, then all that follows from it, at most kWorkAtOnce steps; the rest comes kWorkPause later.
    template <typename Input>
    auto handle(base::TimePoint now, Effects& out, Input input) {
        const Tracer::Moment moment(tracer_);
        if (expected_at_ && now > *expected_at_) health_.on_timer_lag(now - *std::exchange(expected_at_, {}), now);
        now_ = health_.at(now);
        work_.set_out(out);
        if constexpr (std::is_void_v<decltype(input())>) {
            input();
            run();
        } else {
            auto result = input();
            run();
            return result;
        }
    }

    void start();
    // Says where this node can be reached: its own addresses, where others see it, and its relay.
    void announce_addrs();
    // The address book has only those members whom this node has dealt with. The directory has the others.
    void look_up(const base::EndpointId& peer, base::TimePoint now);
    void observe(const base::EndpointId& by, const base::SocketAddr& address,
                 paths::Vantage vantage = paths::Vantage::node_port);
    void on_gossip(const base::EndpointId& from, const base::TopicId& topic, wire::TopicMessage message);
    void on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason);
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    void leave();
    base::Status join_topic(const base::TopicId& topic, const std::vector<wire::EndpointAddr>& bootstrap);
    void leave_topic(const base::TopicId& topic);
    base::Status broadcast(const base::TopicId& topic, base::ByteView content);
    void on_new_address();
    [[nodiscard]] std::vector<base::EndpointId> introducers_to(const base::EndpointId& peer);
    [[nodiscard]] std::vector<base::EndpointId> witnesses_of(const base::EndpointId& peer);
    void choose_witness_gateways();
    void ask_foreign_witnesses(const base::EndpointId& peer);
    [[nodiscard]] bool on_witness_question(const fabric::Done& done);  // True if it was one.
    void try_found(const wire::EndpointAddr& peer);
    void give_up_found(const base::EndpointId& peer);
    void set_seed(const wire::EndpointAddr& seed);
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame);
    void on_exchange_over(const base::EndpointId& peer, ExchangeId exchange, std::string_view error);

    [[nodiscard]] bool is_own_topic(const base::TopicId& topic) const {
        return is_mesh_topic(topic) || is_backbone(topic);
    }
    [[nodiscard]] bool is_backbone(const base::TopicId& topic) const { return mesh_ && mesh_->fabric.topic() == topic; }
    [[nodiscard]] bool is_mesh_topic(const base::TopicId& topic) const { return mesh_ && mesh_->topic == topic; }
    [[nodiscard]] const std::vector<base::EndpointId>& mesh_neighbors() const;  // Until gossip has its next input.
    [[nodiscard]] bool is_neighbor_anywhere(const base::EndpointId& peer) const;
    [[nodiscard]] bool is_mesh_neighbor(const base::EndpointId& peer) const;
    [[nodiscard]] bool passes(const base::EndpointId& peer, admission::FrameClass frames) {
        return limits_.take(peer, frames, now_) == base::Admitted::yes;
    }
    [[nodiscard]] std::vector<Figure> figures() const;

    struct Denial {
        std::string why;
        base::TimePoint told;
    };
    // What only a mesh node has.
    struct MeshPart {
        MeshPart(const MeshConfig& config, delivery::Incarnation incarnation, const base::SecretKey& key,
                 base::Rng& rng, telemetry::Ledger& ledger, Impl& node);
        MeshConfig config;
        base::SecretKey key;
        base::TopicId topic;
        MeshAdmission admission;
        WatchServer watch_server;
        directory::Directory directory;
        MeshDelivery delivery;
        MeshFabric fabric;
        MeshPublications publications;
        MeshWatches watches;
        std::map<fabric::QuestionId, WatchKey> watch_questions;            // One a watch at most.
        std::map<fabric::QuestionId, base::EndpointId> witness_questions;  // At most kLocatesMax.
        std::set<delivery::MessageSequence> watch_messages;                // Without an outcome; the same.
        paths::SeedDialer seeds;
        paths::RememberedPeers remembered;
        Pings pings;
        HolePunching punching;
        DirectoryExchanges exchanges;
        Questions questions;
        RevocationLists lists;
        std::vector<Service*> services;
        NeighborRefill refill;
        base::TimePoint resist_at;     // Rule 9: not before.
        base::TimePoint ask_found_at;  // Rule 12: not before.
        base::TokenBucket denials_told;
        std::map<base::EndpointId, Denial> denials;  // The last ones; at most kDenialsKept.
        base::TokenBucket refusals_told;

        // Of another mesh, as the backbone says, else the ticket to visit it.
        [[nodiscard]] fabric::Authorities authorities_of(std::string_view mesh) const;
    };

    // node_admission.cpp
    void on_session_began(const Peer& peer);
    void on_session_ended(const base::EndpointId& peer, Standing standing);
    void on_denied(const base::EndpointId& peer, std::string_view why);
    enum class ListSource : std::uint8_t { topic, newcomers_session, session, here };
    void on_revocations(ListSource source, base::ByteView envelope);
    base::Status set_policy(admission::Policy policy);
    base::Status take_ticket(const wire::SignedTicket& ticket);
    base::Status trust(const base::EndpointId& authority);
    base::Status distrust(const base::EndpointId& authority);
    void on_refused(const base::EndpointId& peer, std::string_view text);

    // node_fabric.cpp
    fabric::QuestionId ask(std::string_view name, base::TimePoint deadline);

    // node_delivery.cpp
    void on_delivery(const base::EndpointId& peer, wire::DeliveryFrame& frame);
    void leave_delivery();

    // node_watch.cpp
    void on_stream_bytes(const OwnStream& stream, base::ByteView data, Last last);
    void on_stream_over(const OwnStream& stream, std::string_view why);

    base::EndpointId self_;
    Tracer tracer_;
    DeliverySpans delivery_spans_;
    telemetry::Histogram delivery_hops_;
    telemetry::Recorder* recorder_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    admission::RateLimits limits_;
    Gossip gossip_;
    paths::AddressBook book_;
    paths::LinkMonitor monitor_;
    LocalHealth health_;
    mutable std::optional<base::TimePoint> expected_at_;  // The last deadline that the driver was given.
    std::vector<base::SocketAddr> addrs_;                 // Of this machine, as they are announced.
    std::vector<wire::RelayUrl> relays_;                  // By which it is reached, best first.
    paths::ObservedAddresses observed_{[this](const auto& id) { return mesh_ && mesh_->admission.is_member(id); }};
    std::set<base::EndpointId> dialled_;              // Peers with a link that this node dialled.
    std::vector<base::EndpointId> witness_gateways_;  // Chosen at random (node_paths.cpp).
    std::function<wire::OuterPorts(const base::EndpointId&)> ports_for_;
    std::optional<std::vector<wire::TransportAddr>> announced_;
    std::unique_ptr<MeshPart> mesh_;
    std::map<base::TopicId, paths::SeedDialer> topic_seeds_;    // The application's topics.
    std::map<base::EndpointId, base::TimePoint> silent_until_;  // Rule 3.
    bool left_ = false;
    base::Now now_;  // Of the input that is being handled.
    // An idle node asks for them regularly, so the directory is looked through only after it has changed.
    KnownRelays known_relays_;
    std::optional<std::uint64_t> known_relays_version_;  // Of the directory; absent: nobody has named a relay yet.
    Work work_;
    std::optional<base::TimePoint> work_at_;  // For what was too much for one input.
    ExchangeId newest_theirs_{};
    base::TokenBucket strays_;
    ServiceCounters service_counters_;

private:
    // What happens while it lives is brought about by this step (tracer.hpp, rule 1).
    class Within {
    public:
        Within(Impl& node, Tracer::Step step) : node_(node), step_(std::move(step)) {}
        Within(const Within&) = delete;
        Within& operator=(const Within&) = delete;
        ~Within() { node_.work_.post(node_.tracer_.cause()); }

    private:
        Impl& node_;
        Tracer::Step step_;
    };
    enum class Bound : std::uint8_t { at_once, none };
    void run(Bound bound = Bound::at_once);
    void post_seeds(const base::TopicId& topic, paths::SeedEffects& effects);

    void carry_out(GossipEffects& effects);
    void carry_out(paths::LinkEffects& effects);
    void carry_out(SeedWork& work);
    void on_effect(const base::TopicId& topic, TopicEffect& effect);
    void on_neighbor_up(const base::TopicId& topic, const base::EndpointId& peer);
    void on_neighbor_down(const base::TopicId& topic, const base::EndpointId& peer, membership::DownReason reason);
    void on_peer_data(const base::EndpointId& peer, const wire::PeerData& data);
    void on_silent(const paths::Silent& silent);
    void set_connectivity(const base::TopicId& topic, paths::Connectivity connectivity);
    void subscribe(const base::TopicId& topic, const wire::EndpointAddr* via,
                   paths::AddressSource source = paths::AddressSource::ticket);
    void abandon(const base::EndpointId& peer);

    // node_strangers.cpp
    [[nodiscard]] bool takes_gossip(const base::EndpointId& from, const base::TopicId& topic,
                                    const wire::TopicMessage& message);
    [[nodiscard]] bool has_merit(const base::EndpointId& from, const wire::TopicMessage& message);
    void resist_eclipse();

    // node_admission.cpp
    void carry_out(admission::Effects& effects);
    void carry_out(Introduced& introduced);
    void carry_out(ListCame& list);
    void carry_out(AddressObserved&) { announce_addrs(); }
    [[nodiscard]] bool may_speak(const base::EndpointId& from, const base::TopicId& topic,
                                 const wire::TopicMessage& message);
    void say(std::vector<base::EndpointId> to, const base::TopicId& topic, wire::TopicMessage message);
    void say_to_stranger(const base::EndpointId& to, const base::TopicId& topic, const wire::TopicMessage& message);
    [[nodiscard]] bool is_closed_topic(const base::TopicId& topic) const;
    [[nodiscard]] std::vector<base::TopicId> closed_topics() const;  // That this node is in.
    void on_introduced(const base::EndpointId& peer);
    void on_introduction_failed(const base::EndpointId& peer, const std::string& reason);
    void let_go(const base::EndpointId& peer);
    void put_out(const admission::Holder& holder, std::string_view why);
    void put_out_unadmitted();
    void cut_off(const base::EndpointId& peer);

    // node_mesh.cpp
    void carry_out(DirectoryWork& work);
    [[nodiscard]] Tracer::Label label_of(const base::EndpointId& id) const;
    void on_statement(const broadcast::Deliver& delivery);
    void on_directory_effect(const directory::Effect& effect, const std::optional<base::EndpointId>& told_by);
    void on_removed(const directory::EntryRemoved& removed);
    void carry_out(MemberFound& found);
    void broadcast_statement(const directory::BroadcastStatement& statement);
    void on_seed_doubted(const base::EndpointId& id);
    void replace_neighbor(const base::EndpointId& lost);
    void refill_neighbors();
    void say_whole(const base::EndpointId& peer, const base::Bytes& envelope);
    // A random member that has an address, is no neighbour, and `fits`.
    std::optional<wire::EndpointAddr> pick_member(
        const std::function<bool(const base::EndpointId&, const wire::Digest&)>& fits);
    void note_live_seeds();
    void on_known(const base::EndpointId& id);
    void accuse(const base::EndpointId& peer, wire::AccusationReason reason);
    void update_neighbors();
    void say_to_lazy(const directory::Effects& effects);
    void mesh_deadline();
    void restore_known();

    // node_fabric.cpp
    void carry_out(fabric::Effects& effects);
    void carry_out(fabric::ResolverEffects& effects);
    void ask_elsewhere(delivery::QuestionId question, const std::string& name);
    void refresh_fabric();
    void fabric_deadline();
    void join_backbone(const std::vector<wire::EndpointAddr>& peers);
    void on_summary(const broadcast::Deliver& delivery);
    void on_backbone_neighbor(const base::EndpointId& peer, NeighborChange change);
    void on_done(fabric::Done& done);

    // node_delivery.cpp
    void carry_out(delivery::OutboxEffects& effects);
    void carry_out(delivery::InboxEffects& effects);
    template <typename Sent>
    void send(Sent& sent);
    void deliver_here(wire::Deliver& frame);
    void deliver_here(wire::DeliverLarge& frame);
    void deliver_here(wire::OpenStream& frame);
    void resolve(const delivery::Resolve& asked);
    void on_finished(delivery::Finished& finished);
    void on_gone(const base::EndpointId& peer);

    // node_publish.cpp
    void carry_out(delivery::PublicationEffects& effects);
    void on_announcement(const broadcast::Deliver& delivery);
    void answer_held(const delivery::Announcement& what);
    void ask_chunk(const delivery::AskChunk& ask);

    // node_watch.cpp
    void carry_out(WatchEffects& effects);
    void seek_gateways(const WatchKey& watch);
    void open_watch(const OpenWatch& open);
    void close_watch(delivery::MessageSequence stream);
    // True if the message, or the question, was one of a watch.
    [[nodiscard]] bool on_watch_message(const delivery::Finished& finished);
    [[nodiscard]] bool on_watch_question(const fabric::Done& done);
};

}  // namespace grapevine::node

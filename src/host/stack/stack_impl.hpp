#pragma once

// The internals of Stack. The parts of the transport put their effects into the node's queue (kernel/node/work.hpp), so
// nothing calls back into its caller. The queue runs when the outermost Kernel::Input ends, or in run().

#include <deque>
#include <map>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "host/stack/duplicate_key_silence.hpp"
#include "host/stack/peer_history.hpp"
#include "host/stack/services.hpp"
#include "host/stack/stack.hpp"
#include "host/stack/why.hpp"
#include "kernel/node/node.hpp"
#include "kernel/transport/connection_spans.hpp"
#include "kernel/transport/frame_spans.hpp"
#include "kernel/transport/gossip_links.hpp"
#include "kernel/transport/mesh_sessions.hpp"
#include "kernel/transport/mesh_spans.hpp"
#include "net/paths/birthday_traversal.hpp"
#include "net/paths/peer_paths.hpp"
#include "net/quic/endpoint.hpp"

namespace grapevine::stack {

inline constexpr base::Duration kLeaveMin = std::chrono::milliseconds(100);  // Time to get the goodbye acknowledged.
inline constexpr base::Duration kLeaveMax = std::chrono::milliseconds(1000);
// When leaving: the time allowed for deliveries in progress before the goodbye, and for the whole leave.
inline constexpr base::Duration kLeaveHandlersMax = std::chrono::milliseconds(1000);
inline constexpr base::Duration kLeaveTotalMax = std::chrono::milliseconds(1400);
// How long a dial waits for an answer before other nodes are asked to help (kernel/node/hole_punching.hpp). For a
// member, its neighbours introduce us after kIntroduceAfter, which exceeds most round trips but precedes the first
// retransmission. For a node of another mesh, gateways are asked again after kLookAgainAfter, and then after twice
// that, because the node may have moved or found a relay.
inline constexpr base::Duration kIntroduceAfter = std::chrono::milliseconds(150);
inline constexpr base::Duration kLookAgainAfter = std::chrono::milliseconds(750);
inline constexpr std::size_t kAppConnectionsMax = 4096;

class Stack::Impl {
public:
    Impl(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger);

    // Runs an external `input()` on the node, and then all resulting effects.
    template <typename Input>
    auto drive(base::TimePoint now, Input input) {
        now_ = now;
        const node::Kernel::Input whole(node_, now);
        return input();
    }
    void run() { node_.run_pending(now_); }
    void pump(base::TimePoint now);  // Handles QUIC events until none are left.
    void report_heard();
    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Records the start of a dial for tracing, the peer history and hole punching.
    void note_dial(quic::ConnectionRef connection, const base::EndpointId& peer, std::string_view alpn,
                   quic::TrafficClass use, base::TimePoint now);
    // These set the traffic class of a peer's gossip link, and tell peer_paths_ what the link is used for.
    void note_link(const base::EndpointId& peer);
    void note_gossip(const base::EndpointId& peer, const base::SwarmId& swarm, const wire::SwarmMessage& message);
    [[nodiscard]] quic::Traffic traffic() const;
    // stack_leaving.cpp
    void leave(base::TimePoint now);
    void note_in_hand(base::TimePoint now);
    void set_local_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now);
    [[nodiscard]] std::vector<NeighborRow> neighbors(base::TimePoint now) const;
    [[nodiscard]] std::vector<NamedCounter> named_counters() const;
    [[nodiscard]] std::vector<telemetry::Metric> metrics(base::TimePoint now) const;
    // stack_why.cpp
    [[nodiscard]] Why why(std::string_view name, base::TimePoint now) const;
    [[nodiscard]] std::vector<base::EndpointId> cut_off(base::TimePoint now) const;
    void flush(base::TimePoint now, const std::function<void(const quic::Transmit&)>& sink);
    // stack_seeds.cpp
    [[nodiscard]] std::vector<SeedRow> rows_of(const std::vector<paths::SeedProgress>& seeds,
                                               base::TimePoint now) const;
    // stack_paths.cpp
    void on_probes(const quic::ReceivedDatagram& datagram, base::TimePoint now);
    void note_seen(const base::EndpointId& by, const base::SocketAddr& address,
                   paths::Vantage vantage = paths::Vantage::node_port);
    void send_probes(const std::function<void(const quic::Transmit&)>& sink);
    [[nodiscard]] std::vector<base::SocketAddr> paths_to(const base::EndpointId& peer) const;
    // stack_discovery.cpp
    [[nodiscard]] bool is_seen_by_peer() const;
    void ask_relay();
    [[nodiscard]] UdpState udp() const;
    [[nodiscard]] bool on_discovery_event(const quic::Event& event);
    void take_discovered();
    [[nodiscard]] std::vector<wire::ProbeKeys> keys_with(const base::EndpointId& peer) const;
    void offer_addresses(const base::EndpointId& peer);
    void classify_router();
    void probe_both_ports(const node::WasLocated& located);
    void on_address_offer(const base::SocketAddr& from, base::ByteView datagram);
    // stack_leak_limits.cpp. Checks at most once per LeakLimits::kCheckEvery, and sets no timer of its own.
    void check_leaks(base::TimePoint now);
    [[nodiscard]] telemetry::Allowances allowances() const;

    // The effects of the node and of the transport's parts, which become steps of the node's queue.
    struct Wants {
        node::Outputs<node::Effects> node;
        node::Outputs<transport::LinkEffects> links;
        node::Outputs<transport::SessionEffects> sessions;
        node::Outputs<paths::PathEffects> paths;
        node::Outputs<paths::GuessEffects> guesses;
    };
    Wants wants_;
    Config config_;
    telemetry::Ledger& ledger_;
    base::Rng& rng_;
    delivery::Incarnation incarnation_;
    quic::Endpoint endpoint_;
    node::Node node_;
    transport::ConnectionSpans connection_spans_;
    transport::MeshSpans mesh_spans_;
    base::TimePoint now_;  // The time of the current input, for candidates().
    paths::PeerPaths peer_paths_;
    struct Discovery {
        std::vector<base::SocketAddr> relay;
        std::optional<quic::ConnectionRef> connection;
        std::optional<base::TimePoint> asked_at;
        UdpState udp = UdpState::unknown;
        bool is_answered = false;  // The relay has answered on `connection`.
        std::uint32_t rounds = 0;  // Requests since the relay connected or the network changed.
    };
    Discovery discovery_;
    struct Classification {  // Determines our NAT type with the help of witnesses.
        std::optional<base::SocketAddr> outer_ip;
        std::uint32_t attempts = 0;
        base::TimePoint next_at{};
    };
    Classification classification_;
    std::optional<base::SocketAddr> outer_ip_;  // The last value reported to peer_paths_.
    paths::BirthdayTraversal guessing_;
    std::vector<paths::SendProbe> probes_;  // Queued until the next flush.
    std::uint64_t probes_dropped_ = 0;      // Dropped because probes_ was full.
    quic::Usage probe_usage_;
    struct Dial {
        base::Timeout timeout;  // On expiry, other nodes are asked for help.
        base::Duration wait;    // The delay before the next request for help.
        std::size_t introducers_max = 0;
        bool was_helped = false;
    };
    std::map<base::EndpointId, Dial> unanswered_;
    transport::GossipLinks links_;
    std::optional<transport::MeshSessions> sessions_;
    std::optional<transport::StreamTable> streams_;
    services::DeliverySpans delivery_spans_;
    std::unique_ptr<Services> services_;
    std::vector<std::unique_ptr<transport::StreamService>> added_;
    PeerHistory peer_history_;
    std::map<quic::ConnectionRef, telemetry::LedgerEntry> app_;
    std::uint64_t app_dropped_ = 0;         // Incoming connections refused because of kAppConnectionsMax.
    std::uint64_t moved_when_counted_ = 0;  // Total bytes read and written when limit_held_bytes() last counted.
    std::uint64_t dropped_unread_ = 0;      // Connections that limit_held_bytes() closed.
    std::uint64_t member_changes_ = 0;
    telemetry::LeakLimits leak_limits_;
    DuplicateKeySilence silence_;
    std::deque<Event> events_;
    std::vector<base::SocketAddr> addrs_;
    std::vector<base::SocketAddr> local_addrs_;
    std::optional<wire::Load> load_;  // From the last set_load().
    std::optional<base::TimePoint> leaving_since_;
    bool is_handing_over_ = false;
    std::optional<base::TimePoint> emptied_at_;  // While leaving: when the last delivery in progress finished.
    std::optional<base::TimePoint> goodbye_at_;
    std::optional<base::TimePoint> close_more_at_;
    bool left_ = false;

private:
    void carry_out(node::Effects& effects);
    void carry_out(transport::LinkEffects& effects);
    void carry_out(transport::SessionEffects& effects);
    void carry_out(paths::PathEffects& effects);
    void carry_out(paths::GuessEffects& effects);
    void follow_paths(const quic::Connected& event);
    bool on_path_event(const quic::Event& event);
    [[nodiscard]] base::Duration introduce_after(const base::EndpointId& peer) const;
    void help_unanswered();
    void send_packets(const std::function<void(const quic::Transmit&)>& sink);
    [[nodiscard]] std::optional<paths::Route> side_route(const base::EndpointId& peer) const;
    void try_harder(const base::EndpointId& peer);
    void seek_paths(const paths::SeekPaths& seek);
    void punch(const base::EndpointId& peer, const std::optional<base::SocketAddr>& fresh);
    [[nodiscard]] std::optional<base::SocketAddr> open_fresh_port(const base::EndpointId& peer);
    void on_fresh_port(const base::EndpointId& peer, const base::SocketAddr& theirs);
    void let_in(const node::OpenNats& waiting);
    void send_probe(paths::SendProbe probe);
    void on_probe(const paths::Route& from, base::ByteView probe);
    void on_path_changed(const paths::PathChanged& changed);
    [[nodiscard]] std::optional<base::SocketAddr> direct_address(const base::EndpointId& peer) const;
    [[nodiscard]] bool look_again(const base::EndpointId& peer);
    void find_witness(const base::EndpointId& peer);
    void carry(const node::SuggestPaths& suggested);
    void carry(const node::TellWhere& asked);
    void carry(const node::WasLocated& located);
    void report(node::Event& event);
    void probe_session(const node::ProbeSession& probe);
    void emit(Event event);
    void send(node::SendMessage& message);
    // Handles an input within the given span, if there is one, and then ends the span.
    template <typename Input>
    void within(telemetry::OpenSpan span, Input input) {
        if (!span.context().is_valid()) return input();
        node_.tracer().within(&span);
        input();
        node_.tracer().within(nullptr);
        config_.recorder->end(std::move(span));
    }
    // Returns the span that caused a dial, if it is still open.
    [[nodiscard]] const telemetry::OpenSpan* cause_of(std::string_view alpn, const base::EndpointId& peer) const;
    [[nodiscard]] std::optional<base::Duration> rtt_of(const base::EndpointId& peer) const;
    [[nodiscard]] std::optional<base::SocketAddr> delivers_to(const base::EndpointId& peer) const;
    [[nodiscard]] quic::Trust trust_in(const base::EndpointId& peer, const base::SocketAddr& address) const;
    // stack_leaves.cpp
    void wake_leaf(const base::EndpointId& peer);
    [[nodiscard]] bool search_again(const base::EndpointId& peer);
    void wake_leaf_of(const std::string& mesh, const base::EndpointId& peer);
    void on_woken(const node::OpenNats& caller);
    void on_leaf_at_relay(const base::SocketAddr& from);
    void put_off_relays(std::vector<base::SocketAddr>& candidates) const;

    // stack_strangers.cpp
    [[nodiscard]] base::SocketAddr source_of(const base::SocketAddr& remote) const;
    void limit_held_bytes();
    void refuse_protocol(const quic::Connected& event);
    void close_unadmitted(const std::optional<base::EndpointId>& peer);  // nullopt means all peers.
    void on_event(quic::Event& event);
    void on_connected(const quic::Connected& event);
    void on_closed(const quic::Closed& event);
    void say_goodbye(base::TimePoint now);
    void finish_leaving(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> goodbye_deadline() const;
    [[nodiscard]] std::optional<base::TimePoint> leave_deadline() const;
    // stack_why.cpp
    void identify(Why& why, base::TimePoint now) const;
    void tell_of(Why& why, const base::EndpointId& id, base::TimePoint now) const;
    void tell_of_paths(Why& why, const base::EndpointId& id, base::TimePoint now) const;
    [[nodiscard]] Obstacle obstacle_to(const Why& why, const base::EndpointId& id, base::TimePoint now) const;
    [[nodiscard]] Obstacle obstacle_to_dials(const Why& why, base::TimePoint now) const;
    [[nodiscard]] bool knows_relay() const;
};

}  // namespace grapevine::stack

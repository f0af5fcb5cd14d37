#pragma once

// The service of event streams (docs/concepts/topics.md). It connects the engine (engine.hpp) to the kernel: its links
// to streams, its holders to the directory, and its questions about rights to the admission tickets.

#include <functional>
#include <map>
#include <optional>
#include <set>

#include <list>
#include "kernel/transport/streams.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/topics/engine.hpp"
#include "services/topics/event_views.hpp"
#include "services/topics/finder.hpp"
#include "services/topics/grants.hpp"

namespace grapevine::services {

class Topics final : public transport::StreamService, private topics::Port {
public:
    struct Others {  // All of these must outlive this service.
        Credentials& credentials;
        Lookups& lookups;
        Messenger& messenger;
        DeliverySpans& spans;
    };
    Topics(const node::Context& context, transport::StreamTable& table, const Others& others, topics::Config config,
           std::function<void(topics::Report)> report);

    // These forward to the Engine. Subscribing is also denied if no ticket of this node grants the pattern.
    base::Result<wire::Position> publish(std::string_view topic, const wire::EventHeaders& headers,
                                         base::ByteView payload, std::optional<topics::AckRequest> ack,
                                         base::TimePoint now);
    void withdraw(std::uint64_t client, base::TimePoint now);
    base::Result<topics::SubscriptionId> subscribe(wire::Cursor cursor, wire::ReaderRole role, base::TimePoint now);
    base::Result<topics::SubscriptionId> join(topics::Membership membership, base::TimePoint now);
    void settle(topics::SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why,
                base::TimePoint now);
    // Denied if no ticket of this node grants the pattern, unless that is "**".
    base::Status inquire(topics::GroupQuery query, base::TimePoint now);
    void unsubscribe(topics::SubscriptionId id, base::TimePoint now);
    [[nodiscard]] std::optional<topics::Item> next(topics::SubscriptionId id);
    base::Result<topics::Purged> purge(const topics::Purge& what, base::TimePoint now);
    bool forget_keeper(const base::EndpointId& id, base::TimePoint now);
    void skip_hand_over() { engine_.skip_hand_over(); }
    void survey(const TopicSurvey::Request& request, base::TimePoint now);
    void on_disk(topics::DiskResult result, base::TimePoint now);
    // Whether a ticket of this node, for any mesh, grants this at present.
    [[nodiscard]] bool is_granted(wire::TopicRight right, std::string_view pattern) {
        return grants_.may_anywhere(right, pattern).has_value();
    }
    [[nodiscard]] const topics::Engine& engine() const { return engine_; }
    [[nodiscard]] std::vector<std::string> unreached(const wire::Patterns& patterns) const override;
    [[nodiscard]] std::uint64_t unix_ms() const override;

private:
    using StreamId = transport::StreamId;
    using LinkId = topics::LinkId;
    struct Carrier {  // Of one link.
        base::EndpointId peer;
        bool is_dialled = false;  // We dialled it, and hold its session open.
        std::optional<StreamId> stream{};
        std::size_t unconsumed = 0;
        bool is_of_mesh = false;  // The peer opened it, as a member of this mesh.
    };

    void on_start() override;
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_drain() override { engine_.drain(); }
    [[nodiscard]] bool is_busy() const override { return engine_.is_busy(); }
    [[nodiscard]] bool is_handing_over() const override { return engine_.hand_over().is_waiting(); }
    void on_leave() override { engine_.stop(); }
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_contact_changed(const node::ContactChanged& change) override;
    [[nodiscard]] bool wants_to_write() const override;
    void write_more() override;

    // topics_streams.cpp
    [[nodiscard]] bool takes_stream(std::uint8_t tag) const override { return wire::opens_log_stream(tag); }
    void on_session_up(const transport::SessionUp& /*session*/) override { open_streams(); }
    void on_session_down(const transport::SessionDown& session) override;
    void on_streams_available(quic::ConnectionRef /*connection*/) override { open_streams(); }
    [[nodiscard]] bool on_incoming(StreamId id, const transport::Sender& from, std::uint8_t tag) override;
    void on_data(const quic::StreamData& event) override;
    void on_writable(StreamId id) override;
    void on_reset(const quic::StreamReset& event) override { on_aborted({event.connection, event.stream}, event.code); }
    void on_stopped(const quic::StreamStopped& event) override {
        on_aborted({event.connection, event.stream}, event.code);
    }
    void on_closed(StreamId id) override { on_aborted(id, 0); }
    void on_aborted(StreamId id, std::uint64_t code);
    void abort(StreamId id, std::uint64_t code);
    void dial(LinkId link, const base::EndpointId& peer, const wire::Patterns& wanted) override;
    std::size_t write(LinkId link, base::ByteView data) override;
    void consume(LinkId link, std::size_t bytes) override;
    void close(LinkId link) override;
    void look_up(LinkId link, const std::string& name, const wire::Patterns& wanted, bool may_be_cached);
    [[nodiscard]] bool may_hold(const base::EndpointId& holder, const wire::Digest& digest, std::string_view pattern);
    [[nodiscard]] bool holds_none(const base::EndpointId& holder, const wire::Digest& digest,
                                  const wire::Patterns& wanted);
    [[nodiscard]] bool may_serve(const base::EndpointId& holder, const wire::Digest& digest, std::string_view pattern);
    void connect(LinkId link, const wire::Digest& digest, const wire::Patterns& wanted);
    void open_streams();
    // The engine is notified in a later step.
    void fail(LinkId link, topics::LinkEnd end);

    [[nodiscard]] base::TimePoint now() const override { return context_.kernel.now(); }
    void report(topics::Report report) override { report_(std::move(report)); }
    [[nodiscard]] bool is_member(const base::EndpointId& peer) const override {
        return context_.kernel.digest_of(peer) != nullptr;
    }
    [[nodiscard]] bool is_of_mesh(const base::EndpointId& peer) const override;
    [[nodiscard]] bool may_find(const base::EndpointId& peer) const override {
        return is_member(peer) || lookups_.locator().needs_search(peer.hex());
    }
    [[nodiscard]] bool is_own_leaf(const base::EndpointId& peer) const override;
    [[nodiscard]] bool is_leaf() const override { return context_.config.is_leaf; }
    void introduce(const topics::HolderInfo& holder) override { finder_.introduce(holder); }
    [[nodiscard]] bool is_parent(const base::EndpointId& peer) const;
    [[nodiscard]] bool is_alone() const override { return is_alone_; }
    [[nodiscard]] base::Status may(const base::EndpointId& peer, wire::TopicRight right,
                                   std::string_view pattern) override {
        return grants_.may(peer, right, pattern);
    }
    [[nodiscard]] base::ByteView ticket_of(const base::EndpointId& node) const override;
    [[nodiscard]] bool drop_if_outdated(const base::EndpointId& holder, base::ByteView shown) override;
    [[nodiscard]] topics::Cover cover(const base::EndpointId& holder, wire::TopicRight right,
                                      std::string_view pattern) override;
    [[nodiscard]] bool proves(const base::EndpointId& holder, base::ByteView ticket, const base::EndpointId& publisher,
                              std::string_view topic) override;
    [[nodiscard]] std::string peered_mesh_of(const base::EndpointId& peer) override {
        return grants_.peered_mesh_of(peer);
    }
    [[nodiscard]] base::Status check_peering(const base::EndpointId& holder, std::string_view pattern) override;
    [[nodiscard]] wire::Holdings granted_holdings(const base::EndpointId& id, const wire::Digest& digest);
    [[nodiscard]] bool is_in_closed_mesh(const base::EndpointId& holder) const;
    [[nodiscard]] base::Status may_subscribe(const std::string& pattern);
    void advance_surveys();
    void check_own_grants();
    void on_member(const base::EndpointId& id);
    [[nodiscard]] bool is_joining() const;
    [[nodiscard]] wire::Holdings own_holdings() const;

    node::Context context_;
    Credentials& credentials_;
    Lookups& lookups_;
    DeliverySpans& spans_;
    std::function<void(topics::Report)> report_;
    transport::Streams streams_;
    base::TimePoint started_{};
    // When to stop waiting for the first sync, or for members to answer a keeper.
    std::optional<base::TimePoint> joined_at_;
    std::map<LinkId, Carrier> carriers_;  // As many as the engine has links.
    std::map<StreamId, LinkId> by_stream_;
    std::map<base::EndpointId, std::set<LinkId>> dialled_;
    std::map<base::EndpointId, base::Bytes> remote_tickets_;  // Of dialled holders outside the directory.
    std::set<LinkId> unopened_;
    std::vector<std::pair<LinkId, topics::LinkEnd>> failed_;
    topics::Grants grants_;
    std::vector<wire::TopicGrant> own_grants_;
    std::string keep_denial_;  // As last reported.
    wire::Holdings offered_;
    bool is_stale_ = false;  // The search state and offered holdings need recomputing.
    bool is_alone_ = true;
    topics::Engine engine_;
    topics::Finder finder_;
    std::list<TopicSurvey> surveys_;  // Bounded, because each uses one of the limited subscriptions.
};

}  // namespace grapevine::services

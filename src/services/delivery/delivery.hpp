#pragma once

// The delivery service: messages and requests by name (docs/concepts/delivery.md). This class connects the outbox and
// the inbox (mesh_delivery.hpp) to the kernel and to the application. A Carrier moves their frames to and from peers.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "kernel/node/kernel.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/common/lookups.hpp"
#include "services/common/messenger.hpp"
#include "services/delivery/delivery_events.hpp"
#include "services/delivery/failing_names.hpp"
#include "services/delivery/mesh_delivery.hpp"

namespace grapevine::services {

// The service by which nodes ask each other for operations. Every node has it, so it is not advertised. Its streams
// carry telemetry, so they get no spans; and their failures are told to the asker, not to health.
inline constexpr std::string_view kControlService = "/_control";

class Carrier {
public:
    using Request =
        std::variant<delivery::WantSession, delivery::ReleaseSession, delivery::SendDeliver, delivery::SendOpenStream,
                     delivery::SendLarge, delivery::TakePayload, delivery::SendOutcome, delivery::SendWindow>;
    virtual void carry(Request request) = 0;
    // Progress notifications for the application's messages, which may have their own streams.
    virtual void on_finished(delivery::MessageSequence /*message*/, delivery::Ending /*ending*/) {}
    virtual void on_handle(const delivery::Handle& /*handle*/) {}
    virtual void on_answered(delivery::HandleId /*handle*/, delivery::Disposition /*verdict*/) {}
    virtual void on_late(delivery::HandleId /*handle*/) {}

protected:
    ~Carrier() = default;
};

class Delivery final : public node::Service, public Messenger {
public:
    Delivery(const node::Context& context, delivery::Incarnation incarnation, Lookups& lookups, DeliverySpans& spans,
             std::function<void(DeliveryReport)> report);

    // The target is a node's name in any mesh, a type ("mesh1.broker"), or a full id. Each accepted message is reported
    // once as Finished, and then passed to `observer`.
    tl::expected<delivery::MessageId, delivery::SubmitRefusal> submit(delivery::Submission submission,
                                                                      base::TimePoint now,
                                                                      OnFinished observer = nullptr);
    void cancel(delivery::MessageSequence message, base::TimePoint now);
    // Registers a handler name; the empty name is the fallback. Its messages are reported as Handle, which the
    // application answers. A name "/service" is also advertised in the directory.
    [[nodiscard]] base::Admitted serve(const std::string& name, const delivery::Service& service, base::TimePoint now);
    void serve_control(const delivery::Service& service, base::TimePoint now);
    void stop_serving(const std::string& name, base::TimePoint now);
    [[nodiscard]] const std::vector<std::string>& offered() const { return offered_; }
    delivery::Answered answer(delivery::HandleId handle, delivery::Answer answer, base::TimePoint now);

    // The names to which messages keep failing.
    [[nodiscard]] std::vector<FailingName> failing(base::TimePoint now) const { return failing_.failing(now); }
    // Bytes stored or reserved for replies whose receipt is not yet confirmed.
    [[nodiscard]] std::size_t reply_bytes() const { return mesh_.inbox().reply_bytes(); }
    [[nodiscard]] bool is_busy() const override { return mesh_.inbox().open_messages() + mesh_.outbox().size() > 0; }

    // Must be called before the node starts. The carrier calls the methods below within a kernel input.
    void set_carrier(Carrier& carrier) { carrier_ = &carrier; }
    // A session that we requested is up. `window` applies until the peer announces another.
    void on_session_up(const base::EndpointId& peer, delivery::Incarnation incarnation, const wire::Window& window);
    void on_session_down(const base::EndpointId& peer, delivery::SessionEnd end);
    // Call when a session on which the peer sends to us is up.
    void on_sender_up(const base::EndpointId& peer, delivery::Incarnation incarnation);
    void on_sender_down(const base::EndpointId& peer);
    void on_delivery(const base::EndpointId& peer, wire::DeliveryFrame frame);
    void on_payload(const base::EndpointId& peer, delivery::MessageSequence message, base::Bytes payload);
    // The transport has accepted everything written to the peer.
    void on_writable(const base::EndpointId& peer);
    // Returns the payload of a pending outgoing message. Valid until the next call.
    [[nodiscard]] base::ByteView payload(delivery::MessageSequence message) const {
        return mesh_.outbox().payload(message);
    }

    std::optional<delivery::MessageSequence> send(delivery::Submission submission, OnFinished finished) override;
    void call_off(delivery::MessageSequence message) override {
        mesh_.outbox().cancel(message, kernel_.now(), outbox_wants_);
    }
    void reply(delivery::SendOutcome outcome) override { carrier_->carry(std::move(outcome)); }
    void set_handler(Handler& handler) override { handler_ = &handler; }

private:
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override { return mesh_.next_deadline(); }
    void on_drain() override;
    void on_leave() override { mesh_.outbox().abandon(kernel_.now(), outbox_wants_); }
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_directory_changed(const directory::Effects& changes) override;

    void carry_out(delivery::OutboxEffects& effects);
    void carry_out(delivery::InboxEffects& effects);
    template <typename Sent>
    void route(Sent& sent);
    void deliver_here(wire::Deliver& frame);
    void deliver_here(wire::DeliverLarge& frame);
    void deliver_here(wire::OpenStream& frame);
    void resolve(const delivery::Resolve& asked);
    void resolve_known(const delivery::Resolve& asked, Locator::Completeness completeness);
    void on_finished(delivery::Finished& finished);
    void on_gone(const base::EndpointId& peer);

    node::Kernel& kernel_;
    const node::MeshConfig& config_;
    const node::Contacts& contacts_;
    base::EndpointId first_contact_;  // It rotates, so that all of many contacts get messages.
    base::EndpointId self_;
    Lookups& lookups_;
    DeliverySpans& spans_;
    std::function<void(DeliveryReport)> report_;
    Carrier* carrier_ = nullptr;
    Handler* handler_ = nullptr;
    MeshDelivery mesh_;
    std::vector<std::string> offered_;
    FailingNames failing_;
    node::Outputs<delivery::OutboxEffects> outbox_wants_;
    node::Outputs<delivery::InboxEffects> inbox_wants_;
    std::map<delivery::MessageSequence, OnFinished> of_services_, observers_;  // Bounded by the outbox.
};

}  // namespace grapevine::services

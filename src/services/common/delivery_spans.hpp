#pragma once

// Creates the spans of deliveries, name lookups and events. One trace runs from the sender, through any gateways that
// are asked, to the handler and back.
//
// Rules
//  1. mesh.deliver lasts from a message's submission to its outcome, and its context travels with the message. Its
//     child mesh.handle, at the receiver, lasts from the call of the handler to the answer. The sender links to that
//     span.
//  2. mesh.resolve covers a lookup, as a child of the message that waits for it. The gateway answers in
//     mesh.resolve.answer, which includes any lookup that it makes in turn.
//  3. A node may send ten thousand messages a second, so kBegun limits how many start a trace. Receivers trace only
//     messages that carry a context. At most kOpenMax spans of each kind are open; further ones are not recorded.
//  4. mesh.publish marks an event that has no header `traceparent` yet, and gives it one. At each subscriber,
//     mesh.receive is a child of what that header names.
//  5. Without a recorder, or if the filter refuses a span, a call costs a branch or two.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "kernel/node/tracer.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/fabric/core/query.hpp"
#include "services/fabric/wire/resolve.hpp"
#include "services/topics/wire/event_batch.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::services {

class DeliverySpans {
public:
    static constexpr std::size_t kOpenMax = 64;
    static constexpr base::RateLimit kBegun{10, 20};  // New traces per second, and burst.

    using AddressOf = std::function<std::optional<base::SocketAddr>(const base::EndpointId&)>;

    // `recorder` may be null; it and `tracer` must outlive this object. `address_of` may be empty.
    DeliverySpans(telemetry::Recorder* recorder, node::Tracer& tracer, AddressOf address_of)
        : recorder_(recorder), tracer_(tracer), address_of_(std::move(address_of)) {}
    ~DeliverySpans() { end_all("the node is gone"); }
    DeliverySpans(const DeliverySpans&) = delete;
    DeliverySpans& operator=(const DeliverySpans&) = delete;

    // The sender's side. submitting() sets the message's trace context; submitted() or refused() must follow.
    void submitting(delivery::Submission& submission, base::TimePoint now);
    void submitted(delivery::MessageSequence message);
    void refused(delivery::SubmitRefusal why);
    void answer_came(delivery::MessageSequence message, const base::TraceContext& context);
    void finished(const delivery::Finished& finished);
    // The receiver's side.
    void handed_over(const delivery::Handle& handle, base::TimePoint now);
    void answering(delivery::HandleId handle, delivery::Answer& answer);
    void late(delivery::HandleId handle);

    // The client side of a lookup, whether for a message or standalone.
    void asked(fabric::QueryId query, std::string_view name, base::TimePoint now);
    void done(const fabric::Done& done);
    // The context for a query that goes to a gateway.
    [[nodiscard]] base::TraceContext asking(std::string_view name) const;
    // The server side of a lookup.
    void query_came(const base::EndpointId& peer, fabric::AskRef ref, const wire::Resolve& query, base::TimePoint now);
    void query_answered(fabric::AskRef ref, wire::Resolved& answer);
    void asker_gone(fabric::AskRef ref);

    // Returns replacement headers for the event, or nothing if they are unchanged.
    [[nodiscard]] std::optional<wire::EventHeaders> publishing(std::string_view topic,
                                                               const wire::EventHeaders& headers, std::size_t bytes,
                                                               base::TimePoint now);
    void received(const base::EndpointId& publisher, const wire::BatchEvent& event, base::TimePoint now);

    void end_all(std::string_view why);

private:
    struct Named {  // A span about a name.
        std::string name;
        telemetry::OpenSpan span;
    };

    [[nodiscard]] bool wants(const telemetry::SpanSpec& spec) const {
        return recorder_ != nullptr && recorder_->wants(spec);
    }
    [[nodiscard]] bool may_begin(base::TimePoint now);
    template <typename Key>
    void end(std::map<Key, Named>& open, const Key& key, std::string_view error);

    telemetry::Recorder* recorder_;
    node::Tracer& tracer_;
    AddressOf address_of_;
    base::TokenBucket begun_;
    std::optional<Named> submitting_;
    std::map<delivery::MessageSequence, Named> messages_;
    std::map<delivery::HandleId, Named> handles_;
    std::map<fabric::QueryId, Named> queries_;
    std::map<fabric::AskRef, Named> answers_;
};

}  // namespace grapevine::services

#include "services/common/delivery_spans.hpp"

#include "net/paths/relay_addrs.hpp"

namespace grapevine::services {

namespace {

constexpr std::string_view kTraceHeader = "traceparent";

std::optional<base::TraceContext> context_in(const wire::EventHeaders& headers) {
    for (const auto& [name, value] : headers)
        if (name == kTraceHeader)
            if (const auto context = base::TraceContext::parse(value)) return *context;
    return std::nullopt;
}

}  // namespace

namespace spans = telemetry::spans;

namespace {

std::string_view name_of(delivery::MessageKind kind) {
    switch (kind) {
        case delivery::MessageKind::send: return "send";
        case delivery::MessageKind::request: return "request";
        case delivery::MessageKind::stream: return "stream";
    }
    return "send";
}

}  // namespace

bool DeliverySpans::may_begin(base::TimePoint now) {
    return begun_.take(kBegun, now);
}

template <typename Key>
void DeliverySpans::end(std::map<Key, Named>& open, const Key& key, std::string_view error) {
    const auto it = open.find(key);
    if (it == open.end()) return;
    if (!error.empty()) it->second.span.fail(error);
    recorder_->end(std::move(it->second.span));
    open.erase(it);
}

void DeliverySpans::submitting(delivery::Submission& submission, base::TimePoint now) {
    if (!wants(spans::kDeliver) || messages_.size() >= kOpenMax || !may_begin(now)) return;
    submitting_ =
        Named{submission.target.name, recorder_->begin_remote(spans::kDeliver, submission.context, std::nullopt)};
    submitting_->span.set("name", submission.target.name)
        .set("kind", name_of(submission.kind))
        .set("size_bytes", static_cast<std::int64_t>(submission.payload.size()));
    if (const auto own = recorder_->outgoing(submitting_->span); own.is_valid()) submission.context = own;
}

void DeliverySpans::submitted(delivery::MessageSequence message) {
    if (!submitting_) return;
    messages_.insert_or_assign(message, *std::exchange(submitting_, std::nullopt));
}

void DeliverySpans::refused(delivery::SubmitRefusal why) {
    if (!submitting_) return;
    submitting_->span.fail(delivery::name(why));
    recorder_->end(std::move(submitting_->span));
    submitting_.reset();
}

void DeliverySpans::answer_came(delivery::MessageSequence message, const base::TraceContext& context) {
    const auto it = messages_.find(message);
    if (it != messages_.end() && context.is_valid()) it->second.span.link(context);
}

void DeliverySpans::finished(const delivery::Finished& finished) {
    const auto it = messages_.find(finished.message);
    if (it == messages_.end()) return;
    telemetry::OpenSpan& span = it->second.span;
    span.set("outcome", delivery::name(finished.ending))
        .set("handled", delivery::name(finished.handled))
        .set("attempts", static_cast<std::int64_t>(finished.attempts));
    if (finished.ending == delivery::Ending::refused && !finished.payload.empty())
        span.set("reason", base::as_text(finished.payload));
    if (finished.peer) {
        tracer_.describe(span, *finished.peer);
        if (const auto address = address_of_ ? address_of_(*finished.peer) : std::nullopt)
            span.set("path", paths::is_relayed(*address) ? "relay" : "direct " + address->text());
    }
    end(messages_, finished.message,
        finished.ending == delivery::Ending::acknowledged ? std::string_view() : delivery::name(finished.ending));
}

void DeliverySpans::handed_over(const delivery::Handle& handle, base::TimePoint now) {
    if (!handle.context.is_valid() || !wants(spans::kHandle) || handles_.size() >= kOpenMax) return;
    const auto offset = tracer_.offset_of(handle.from, handle.context, now);
    Named& named = handles_[handle.handle];
    named = {handle.name, recorder_->begin_remote(spans::kHandle, handle.context, offset)};
    named.span.set("name", handle.name)
        .set("kind", name_of(handle.kind))
        .set("size_bytes", static_cast<std::int64_t>(handle.payload.size()));
    tracer_.describe(named.span, handle.from);
}

void DeliverySpans::answering(delivery::HandleId handle, delivery::Answer& answer) {
    const auto it = handles_.find(handle);
    if (it == handles_.end()) return;
    it->second.span.set("verdict", name(answer.verdict));
    answer.context = recorder_->outgoing(it->second.span);
    end(handles_, handle, answer.verdict == delivery::Disposition::done ? std::string_view() : name(answer.verdict));
}

void DeliverySpans::late(delivery::HandleId handle) {
    end(handles_, handle, "the message's deadline passed");
}

// The span is a child of the waiting message's span, if that message is traced.
void DeliverySpans::asked(fabric::QueryId query, std::string_view name, base::TimePoint now) {
    if (!wants(spans::kResolve) || queries_.size() >= kOpenMax) return;
    const telemetry::OpenSpan* cause = nullptr;
    for (const auto& [sequence, message] : messages_)
        if (cause == nullptr && message.name == name) cause = &message.span;
    if (cause == nullptr && !may_begin(now)) return;
    Named& named = queries_[query];
    named = {std::string(name),
             cause != nullptr ? recorder_->begin(spans::kResolve, *cause) : recorder_->begin(spans::kResolve)};
    named.span.set("name", name);
}

void DeliverySpans::done(const fabric::Done& done) {
    const auto it = queries_.find(done.query);
    if (it == queries_.end()) return;
    it->second.span.set("verdict", fabric::name(done.outcome.verdict))
        .set("origin", fabric::name(done.outcome.origin))
        .set("candidates", static_cast<std::int64_t>(done.outcome.candidates.size()));
    end(queries_, done.query,
        done.outcome.verdict == fabric::LookupStatus::found ? std::string_view() : fabric::name(done.outcome.verdict));
}

base::TraceContext DeliverySpans::asking(std::string_view name) const {
    for (const auto& [query, named] : queries_)
        if (named.name == name) return recorder_->outgoing(named.span);
    for (const auto& [ref, named] : answers_)
        if (named.name == name) return recorder_->outgoing(named.span);
    return {};
}

void DeliverySpans::query_came(const base::EndpointId& peer, fabric::AskRef ref, const wire::Resolve& query,
                               base::TimePoint now) {
    if (!query.context.is_valid() || !wants(spans::kResolveAnswered) || answers_.size() >= kOpenMax) return;
    const auto offset = tracer_.offset_of(peer, query.context, now);
    Named& named = answers_[ref];
    named = {query.name, recorder_->begin_remote(spans::kResolveAnswered, query.context, offset)};
    named.span.set("name", query.name).set("hops", static_cast<std::int64_t>(query.hops));
    tracer_.describe(named.span, peer);
}

void DeliverySpans::query_answered(fabric::AskRef ref, wire::Resolved& answer) {
    const auto it = answers_.find(ref);
    if (it == answers_.end()) return;
    it->second.span.set("verdict", wire::name(answer.code))
        .set("candidates", static_cast<std::int64_t>(answer.digests.size()));
    answer.context = recorder_->outgoing(it->second.span);
    end(answers_, ref, {});
}

void DeliverySpans::asker_gone(fabric::AskRef ref) {
    end(answers_, ref, "the requester disconnected");
}

std::optional<wire::EventHeaders> DeliverySpans::publishing(std::string_view topic, const wire::EventHeaders& headers,
                                                            std::size_t bytes, base::TimePoint now) {
    if (!wants(spans::kPublish) || context_in(headers) || !may_begin(now)) return std::nullopt;
    telemetry::OpenSpan span = recorder_->begin(spans::kPublish);
    span.set("topic", topic).set("size_bytes", static_cast<std::int64_t>(bytes));
    const base::TraceContext context = recorder_->outgoing(span);
    recorder_->end(std::move(span));
    wire::EventHeaders traced = headers;
    traced.emplace_back(kTraceHeader, context.traceparent());
    return context.sampled && wire::check_event(bytes, traced) ? std::optional(std::move(traced)) : std::nullopt;
}

void DeliverySpans::received(const base::EndpointId& publisher, const wire::BatchEvent& event, base::TimePoint now) {
    if (event.headers.size() <= kTraceHeader.size() || !wants(spans::kReceive)) return;
    const auto context = context_in(wire::read_headers(event));
    if (!context) return;
    telemetry::OpenSpan span =
        recorder_->begin_remote(spans::kReceive, *context, tracer_.offset_of(publisher, *context, now));
    span.set("topic", event.topic).set("size_bytes", static_cast<std::int64_t>(event.payload.size()));
    tracer_.describe(span, publisher);
    recorder_->end(std::move(span));
}

void DeliverySpans::end_all(std::string_view why) {
    const auto end_each = [&](auto& open) {
        while (!open.empty())
            end(open, typename std::decay_t<decltype(open)>::key_type(open.begin()->first), why);
    };
    end_each(messages_);
    end_each(handles_);
    end_each(queries_);
    end_each(answers_);
}

}  // namespace grapevine::services

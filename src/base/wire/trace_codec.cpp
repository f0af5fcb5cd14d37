#include "base/wire/trace_codec.hpp"

namespace grapevine::wire {

namespace {

constexpr std::uint8_t kSampled = 1;

}  // namespace

base::TraceContext carried(const base::TraceContext& context) {
    return context.is_valid() ? context : base::TraceContext{};
}

void write_context(TrailingFields& fields, const base::TraceContext& context) {
    if (!carried(context).is_valid()) return fields.absent();
    Writer& out = fields.present();
    out.raw(context.trace.bytes);
    out.raw(context.span.bytes);
    out.u8(context.sampled ? kSampled : std::uint8_t{0});
    write_eight(out, context.sent_unix_ns);
}

void write_times(TrailingFields& fields, const std::optional<AnswerTimes>& times) {
    if (!times) return fields.absent();
    Writer& out = fields.present();
    write_eight(out, times->received_unix_ns);
    write_eight(out, times->sent_unix_ns);
}

void write_context(Writer& out, const base::TraceContext& context) {
    TrailingFields fields(out);
    write_context(fields, context);
}

void write_answer(Writer& out, const base::TraceContext& context, const std::optional<AnswerTimes>& times) {
    TrailingFields fields(out);
    write_context(fields, context);
    write_times(fields, times);
}

base::TraceContext read_context(Reader& in) {
    if (!in.has_trailing("trace context")) return {};
    base::TraceContext context;
    context.trace.bytes = in.array<16>("trace id");
    context.span.bytes = in.array<8>("span id");
    context.sampled = (in.u8("trace flags") & kSampled) != 0;
    context.sent_unix_ns = read_eight(in, "sent time");
    return in.ok() ? carried(context) : base::TraceContext{};
}

std::optional<AnswerTimes> read_answer_times(Reader& in) {
    if (!in.has_trailing("times")) return std::nullopt;
    AnswerTimes times;
    times.received_unix_ns = read_eight(in, "received time");
    times.sent_unix_ns = read_eight(in, "sent time");
    return times;
}

}  // namespace grapevine::wire

#include "services/topics/wire/event_batch.hpp"

#include <algorithm>
#include <limits>

#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kBatchDomain = "grapevine event batch 1";
constexpr std::size_t kWordBytes = 8;
constexpr std::size_t kHashBytes = std::tuple_size_v<base::Hash256>;
constexpr std::size_t kCommitmentMax = (kTopicPartsMax - 1) * kWordBytes + kHashBytes;
constexpr std::size_t kBodyEndBytes = 2 + kWordBytes;  // The count and the salt.
constexpr std::size_t kSectionOverheadMax = kCommitmentMax + kBodyEndBytes + 3 * kVarint32Max;
// A longer body comes with its commitment, so that a holder can omit it without hashing it.
constexpr std::size_t kShortBodyMax = 1024;

base::SipKey part_key(const Position& first) {
    base::SipKey key{};
    base::put_big_endian(std::span(key).first(kWordBytes), first.epoch);
    base::put_big_endian(std::span(key).last(kWordBytes), first.offset);
    return key;
}

base::Bytes commitment_of(const Position& first, std::string_view topic, base::ByteView body) {
    Writer out(kCommitmentMax);
    for (take_part(topic); !topic.empty();)
        write_eight(out, base::siphash(part_key(first), base::as_bytes(take_part(topic))));
    out.raw(base::blake2b(body));
    return out.take();
}

// Starts the data to be signed. The caller appends the commitments.
Writer begin_signed(const LogId& log, base::ByteView head) {
    Writer out(256);
    write(out, log);
    out.bytes(head);
    return out;
}

base::Bytes end_signed(Writer& content) {
    Writer out;
    out.raw(base::as_bytes(kBatchDomain));
    out.raw(base::blake2b(content.take()));
    return out.take();
}

base::SipKey salt_key(const base::SecretKey& key, const Position& first) {
    Writer secret;
    secret.raw(base::as_bytes(kBatchDomain));
    secret.raw(key.seed());
    secret.raw(part_key(first));
    base::SipKey derived{};
    std::copy_n(base::blake2b(secret.take()).begin(), derived.size(), derived.begin());
    return derived;
}

void read_batch_head(Reader& in, Batch& batch) {
    batch.first = read_position(in);
    batch.count = static_cast<std::uint32_t>(in.count("events", kBatchEventsMax));
    batch.previous_epoch = in.boolean("previous epoch") ? read_eight(in, "previous epoch") : batch.first.epoch;
    batch.unix_ms = in.u64("time");
    if (batch.count == 0) in.fail("events", "must not be empty");
    if (batch.first.offset > std::numeric_limits<std::uint64_t>::max() - batch.count) in.fail("offset", "is too high");
    if (batch.first.epoch == 0 || batch.first >= kBeyondAll || batch.previous_epoch > batch.first.epoch)
        in.fail("epoch", "must increase");
}

void read_section(Reader& in, const Batch& batch, BatchSection& section) {
    section.commitment = in.bytes("commitment", kCommitmentMax);
    section.body = in.bytes("body", kBatchBytesMax);
    const std::size_t size = section.commitment.size();
    if (size == 0 ? section.body.empty() : size < kHashBytes || size % kWordBytes != 0)
        in.fail("commitment", "has no valid size");
    if (section.body.empty()) return;
    Reader body("event batch", section.body);
    section.topic = base::as_text(body.bytes("topic", kTopicBytesMax));
    section.events = body.raw("events", body.remaining() - std::min(body.remaining(), kBodyEndBytes));
    const auto end = body.array<kBodyEndBytes>("count");
    section.count = std::uint32_t{end[0]} << 8U | end[1];
    if (!body.ok() || section.count > batch.count) in.fail("body", "is malformed");
    if (tenant_of(section.topic) != batch.log.tenant || !check_topic(section.topic))
        in.fail("topic", "is not a topic of this tenant");
}

bool may_match(const Batch& batch, const BatchSection& section, std::string_view pattern) {
    if (!covers(tenant_of(pattern), batch.log.tenant)) return false;
    if (take_part(pattern) == "**") return true;
    const base::SipKey key = part_key(batch.first);
    Reader hashes("event batch", section.commitment.first(section.commitment.size() - kHashBytes));
    while (pattern != "**") {
        if (pattern.empty() || hashes.remaining() == 0) return pattern.empty() && hashes.remaining() == 0;
        const std::string_view part = take_part(pattern);
        if (read_eight(hashes, "part") != base::siphash(key, base::as_bytes(part)) && part != "*") return false;
    }
    return true;
}

void read_section_events(Reader& in, const Batch& batch, const BatchSection& section, std::vector<BatchEvent>& out) {
    for (std::uint32_t i = 0; i < section.count && in.ok(); ++i) {
        BatchEvent event{static_cast<std::uint32_t>(in.count("index", batch.count - 1)), section.topic, {}, {}};
        const std::size_t begin = in.offset();
        for (std::size_t texts = 2 * in.count("headers", kEventHeadersMax); texts > 0; --texts)
            in.bytes("header", kEventHeaderBytesMax);
        event.headers = section.events.subspan(begin, in.offset() - begin);
        event.payload = in.bytes("payload", kEventPayloadMax);
        out.push_back(event);
        if (out.size() > batch.count) in.fail("events", "exceed the count in the header");
    }
}

}  // namespace

void write(Writer& out, const Position& position) {
    write_eight(out, position.epoch);
    out.varint(position.offset);
}

void write(Writer& out, const LogId& log) {
    out.raw(log.publisher.view());
    out.text(log.tenant);
}

Position read_position(Reader& in) {
    return {read_eight(in, "epoch"), in.u64("offset")};
}

LogId read_log_id(Reader& in) {
    LogId log{in.id<base::EndpointId>("publisher"), base::to_text(in.bytes("tenant", kNameMax))};
    if (!parse_name("tenant", log.tenant)) in.fail("tenant", "is not a name");
    return log;
}

base::Status check_event(std::size_t payload_bytes, const EventHeaders& headers) {
    if (payload_bytes > kEventPayloadMax)
        return base::invalid("event: " + std::to_string(payload_bytes) + " bytes, where 16 MiB are allowed");
    std::size_t bytes = 0;
    for (const auto& [name, value] : headers) {
        if (name.empty() || !std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; }))
            return base::invalid("header '" + base::printable(name) + "': a name is printable ASCII without spaces");
        if (name == kEventIdHeader && (value.empty() || value.size() > kEventIdBytesMax))
            return base::invalid("event id: has " + std::to_string(value.size()) +
                                 " bytes, where 1 to 128 are allowed");
        bytes += name.size() + value.size();
    }
    if (headers.size() <= kEventHeadersMax && bytes <= kEventHeaderBytesMax) return {};
    return base::invalid("headers: an event has at most 32, with 8 KiB in all");
}

base::Result<Batch> read_batch(const LogId& log, base::ByteView bytes) {
    if (bytes.size() > kBatchBytesMax) return base::invalid("event batch: is too large");
    Batch batch;
    batch.log = log;
    batch.bytes = bytes;
    Reader in("event batch", bytes);
    read_batch_head(in, batch);
    batch.head = bytes.first(in.ok() ? in.offset() : 0);
    batch.signature = in.raw("signature", std::tuple_size_v<base::Signature>);
    batch.sections.resize(in.count("sections", batch.count));
    for (BatchSection& section : batch.sections)
        read_section(in, batch, section);
    if (in.remaining() != 0) in.fail("end", "bytes after the last body");
    return in.finish(std::move(batch));
}

bool is_authentic(const Batch& batch) {
    Writer content = begin_signed(batch.log, batch.head);
    for (const BatchSection& section : batch.sections) {
        const base::Bytes made =
            section.body.empty() ? base::Bytes() : commitment_of(batch.first, section.topic, section.body);
        if (!made.empty() && !section.commitment.empty() && !std::ranges::equal(made, section.commitment)) return false;
        content.bytes(made.empty() ? section.commitment : base::ByteView(made));
    }
    base::Signature signature{};
    std::ranges::copy(batch.signature, signature.begin());
    return base::verify(batch.log.publisher, end_signed(content), signature);
}

bool omits(const Batch& batch, std::span<const std::string> patterns) {
    return std::ranges::any_of(batch.sections, [&](const BatchSection& section) {
        return section.body.empty() &&
               std::ranges::any_of(patterns, [&](const auto& pattern) { return may_match(batch, section, pattern); });
    });
}

base::Bytes filtered(const Batch& batch, std::span<const std::string> patterns) {
    return filtered_by(batch, [&](std::string_view topic) { return covers(patterns, topic); });
}

base::Bytes filtered_by(const Batch& batch, const std::function<bool(std::string_view topic)>& is_wanted) {
    Writer out(256);
    out.raw(batch.head);
    out.raw(batch.signature);
    out.varint(batch.sections.size());
    for (const BatchSection& section : batch.sections) {
        const bool stays = !section.body.empty() && is_wanted(section.topic);
        if (stays || !section.commitment.empty())
            out.bytes(section.commitment);
        else
            out.bytes(commitment_of(batch.first, section.topic, section.body));
        out.bytes(stays ? section.body : base::ByteView());
    }
    return out.take();
}

base::Result<std::vector<BatchEvent>> read_events(const Batch& batch, std::span<const std::string> patterns) {
    std::vector<BatchEvent> events;
    for (const BatchSection& section : batch.sections) {
        if (section.body.empty() || !covers(patterns, section.topic)) continue;
        Reader in("event batch", section.events);
        read_section_events(in, batch, section, events);
        if (!in.ok()) return tl::unexpected(in.error());
    }
    if (!std::ranges::is_sorted(events, {}, &BatchEvent::index)) std::ranges::sort(events, {}, &BatchEvent::index);
    if (std::ranges::adjacent_find(events, {}, &BatchEvent::index) != events.end())
        return base::invalid("event batch: two events have one index");
    return events;
}

void write(Writer& out, const EventHeaders& headers) {
    out.varint(headers.size());
    for (const auto& [name, value] : headers) {
        out.text(name);
        out.text(value);
    }
}

EventHeaders read_headers(const BatchEvent& event) {
    Reader in("headers", event.headers);
    EventHeaders headers(in.count("headers", kEventHeadersMax));
    for (auto& [name, value] : headers) {
        name = base::to_text(in.bytes("name", kEventHeaderBytesMax));
        value = base::to_text(in.bytes("value", kEventHeaderBytesMax));
    }
    return headers;
}

std::string_view id_of(const BatchEvent& event) {
    Reader in("headers", event.headers);
    for (std::size_t left = in.count("headers", kEventHeadersMax); left > 0; --left) {
        const std::string_view name = base::as_text(in.bytes("name", kEventHeaderBytesMax));
        const std::string_view value = base::as_text(in.bytes("value", kEventHeaderBytesMax));
        if (name == kEventIdHeader) return value;
    }
    return {};
}

void BatchBuilder::add(std::string_view topic, const EventHeaders& headers, base::ByteView payload) {
    auto found = topics_.find(topic);
    if (found == topics_.end()) {
        found = topics_.emplace(topic, Events{0, Writer(topic.size() + payload.size() + 32)}).first;
        found->second.bytes.text(topic);
        bytes_ += topic.size() + kSectionOverheadMax;
    }
    Writer& out = found->second.bytes;
    const std::size_t before = out.size();
    out.varint(count_++);
    write(out, headers);
    out.bytes(payload);
    ++found->second.count;
    bytes_ += out.size() - before;
}

base::Bytes BatchBuilder::seal(const base::SecretKey& key, const BatchHead& head) {
    Writer fields;
    write(fields, head.first);
    fields.varint(head.count);
    fields.boolean(head.previous_epoch != head.first.epoch);
    if (head.previous_epoch != head.first.epoch) write_eight(fields, head.previous_epoch);
    fields.varint(head.unix_ms);
    const base::Bytes head_bytes = fields.take();
    Writer content = begin_signed(head.log, head_bytes);
    const base::SipKey salts = salt_key(key, head.first);
    std::vector<std::pair<base::Bytes, base::Bytes>> sections;
    for (auto& [topic, events] : topics_) {
        events.bytes.u8(static_cast<std::uint8_t>(events.count >> 8U));
        events.bytes.u8(static_cast<std::uint8_t>(events.count));
        write_eight(events.bytes, base::siphash(salts, base::as_bytes(topic)));
        auto& [commitment, body] = sections.emplace_back(base::Bytes(), events.bytes.take());
        commitment = commitment_of(head.first, topic, body);
        content.bytes(commitment);
    }
    Writer out(head_bytes.size() + bytes_ + 128);
    out.raw(head_bytes);
    out.raw(key.sign(end_signed(content)));
    out.varint(sections.size());
    for (const auto& [commitment, body] : sections) {
        out.bytes(body.size() > kShortBodyMax ? base::ByteView(commitment) : base::ByteView());
        out.bytes(body);
    }
    *this = {};
    return out.take();
}

}  // namespace grapevine::wire

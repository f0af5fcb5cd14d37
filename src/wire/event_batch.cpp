#include "wire/event_batch.hpp"

#include <algorithm>
#include <limits>

#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "wire/admission.hpp"
#include "wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kBatchDomain = "grapevine event batch 1";
constexpr std::size_t kWordBytes = 8;
constexpr std::size_t kSectionOverheadMax = 1 + kTopicPartsMax * kWordBytes + 32 + kWordBytes + 3 * kVarint32Max;

base::SipKey part_key(const Position& first) {
    base::SipKey key{};
    for (unsigned i = 0; i < kWordBytes; ++i) {
        key[i] = static_cast<std::uint8_t>(first.epoch >> (56 - 8 * i));
        key[kWordBytes + i] = static_cast<std::uint8_t>(first.offset >> (56 - 8 * i));
    }
    return key;
}

base::Bytes signed_part(base::ByteView head) {
    Writer out;
    out.raw(base::as_bytes(kBatchDomain));
    out.raw(base::blake2b(head));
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
    if (in.u8("version") != kEventBatchVersion) in.fail("version", "is unknown");
    batch.log = read_log_id(in);
    batch.first = read_position(in);
    batch.count = static_cast<std::uint32_t>(in.count("events", kBatchEventsMax));
    batch.previous_epoch = read_fixed(in, "previous epoch");
    batch.unix_ms = in.u64("time");
    batch.ticket = in.bytes("ticket", kAdmissionTicketMax);
    batch.sections.resize(in.count("sections", batch.count));
    for (BatchSection& section : batch.sections) {
        section.part_hashes = in.raw("parts", kWordBytes * in.count("parts", kTopicPartsMax - 1));
        section.hash = in.raw("hash", std::tuple_size_v<base::Hash256>);
    }
    if (batch.sections.empty()) in.fail("sections", "there must be one");
    if (batch.first.offset > std::numeric_limits<std::uint64_t>::max() - batch.count) in.fail("offset", "is too high");
    if (batch.first.epoch == 0 || batch.previous_epoch > batch.first.epoch) in.fail("epoch", "must increase");
}

base::Status read_section_body(const Batch& batch, BatchSection& section) {
    Reader in("event batch", section.body);
    in.raw("salt", kWordBytes);
    section.topic = base::as_text(in.bytes("topic", kTopicBytesMax));
    section.count = static_cast<std::uint32_t>(in.count("events", batch.count));
    section.events = in.raw("events", in.remaining());
    if (!in.ok()) return tl::unexpected(in.error());
    if (tenant_of(section.topic) != batch.log.tenant) return base::invalid("event batch: a topic of another tenant");
    return check_topic(section.topic);
}

bool may_match(const Batch& batch, const BatchSection& section, std::string_view pattern) {
    if (!covers(tenant_of(pattern), batch.log.tenant)) return false;
    if (take_part(pattern) == "**") return true;
    const base::SipKey key = part_key(batch.first);
    Reader hashes("event batch", section.part_hashes);
    while (pattern != "**") {
        if (pattern.empty() || hashes.remaining() == 0) return pattern.empty() && hashes.remaining() == 0;
        const std::string_view part = take_part(pattern);
        if (read_fixed(hashes, "part") != base::siphash(key, base::as_bytes(part)) && part != "*") return false;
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
        if (out.size() > batch.count) in.fail("events", "are more than the head says");
    }
}

}  // namespace

void write_fixed(Writer& out, std::uint64_t value) {
    for (unsigned i = 0; i < kWordBytes; ++i)
        out.u8(static_cast<std::uint8_t>(value >> (56 - 8 * i)));
}

std::uint64_t read_fixed(Reader& in, std::string_view field) {
    return base::first_word(in.array<kWordBytes>(field));
}

void write(Writer& out, const Position& position) {
    write_fixed(out, position.epoch);
    out.varint(position.offset);
}

void write(Writer& out, const LogId& log) {
    out.raw(log.publisher.view());
    out.text(log.tenant);
}

Position read_position(Reader& in) {
    return {read_fixed(in, "epoch"), in.u64("offset")};
}

LogId read_log_id(Reader& in) {
    LogId log{in.id<base::EndpointId>("publisher"), base::to_text(in.bytes("tenant", kNameMax))};
    if (!parse_name("tenant", log.tenant)) in.fail("tenant", "is no name");
    return log;
}

base::Status check_event(std::size_t payload_bytes, const EventHeaders& headers) {
    if (payload_bytes > kEventPayloadMax)
        return base::invalid("event: " + std::to_string(payload_bytes) + " bytes, where 16 MiB are allowed");
    std::size_t bytes = 0;
    for (const auto& [name, value] : headers) {
        if (name.empty() || !std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; }))
            return base::invalid("header '" + base::printable(name) + "': a name is printable ASCII without spaces");
        bytes += name.size() + value.size();
    }
    if (headers.size() <= kEventHeadersMax && bytes <= kEventHeaderBytesMax) return {};
    return base::invalid("headers: an event has at most 32, with 8 KiB in all");
}

base::Result<Batch> read_batch(base::ByteView bytes) {
    if (bytes.size() > kBatchBytesMax) return base::invalid("event batch: is too large");
    Batch batch;
    batch.bytes = bytes;
    Reader in("event batch", bytes);
    batch.head = in.bytes("head", kBatchBytesMax);
    batch.signature = in.raw("signature", std::tuple_size_v<base::Signature>);
    Reader head("event batch", batch.head);
    read_batch_head(head, batch);
    if (!head.ok()) return tl::unexpected(in.ok() ? head.error() : in.error());
    for (BatchSection& section : batch.sections) {
        section.body = in.bytes("body", kBatchBytesMax);
        if (section.body.empty()) continue;
        if (const auto read = read_section_body(batch, section); !read) return tl::unexpected(read.error());
    }
    if (in.remaining() != 0) in.fail("end", "bytes after the last body");
    return in.finish(std::move(batch));
}

bool is_authentic(const Batch& batch) {
    base::Signature signature{};
    std::ranges::copy(batch.signature, signature.begin());
    return base::verify(batch.log.publisher, signed_part(batch.head), signature) &&
           std::ranges::all_of(batch.sections, [](const BatchSection& section) {
               return section.body.empty() || std::ranges::equal(base::blake2b(section.body), section.hash);
           });
}

bool omits(const Batch& batch, std::span<const std::string> patterns) {
    return std::ranges::any_of(batch.sections, [&](const BatchSection& section) {
        return section.body.empty() &&
               std::ranges::any_of(patterns, [&](const auto& pattern) { return may_match(batch, section, pattern); });
    });
}

base::Bytes filtered(const Batch& batch, std::span<const std::string> patterns) {
    Writer out(batch.head.size() + 128);
    out.bytes(batch.head);
    out.raw(batch.signature);
    for (const BatchSection& section : batch.sections)
        out.bytes(!section.body.empty() && covers(patterns, section.topic) ? section.body : base::ByteView());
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

EventHeaders read_headers(const BatchEvent& event) {
    Reader in("headers", event.headers);
    EventHeaders headers(in.count("headers", kEventHeadersMax));
    for (auto& [name, value] : headers) {
        name = base::to_text(in.bytes("name", kEventHeaderBytesMax));
        value = base::to_text(in.bytes("value", kEventHeaderBytesMax));
    }
    return headers;
}

void BatchBuilder::add(std::string_view topic, const EventHeaders& headers, base::ByteView payload) {
    auto found = topics_.find(topic);
    if (found == topics_.end()) {
        found = topics_.emplace(topic, Events{0, Writer(payload.size() + 16)}).first;
        bytes_ += topic.size() + kSectionOverheadMax;
    }
    Writer& out = found->second.bytes;
    const std::size_t before = out.size();
    out.varint(count_++);
    out.varint(headers.size());
    for (const auto& [name, value] : headers) {
        out.text(name);
        out.text(value);
    }
    out.bytes(payload);
    ++found->second.count;
    bytes_ += out.size() - before;
}

base::Bytes BatchBuilder::seal(const base::SecretKey& key, const BatchHead& head, base::ByteView ticket) {
    Writer table(256);
    table.u8(kEventBatchVersion);
    write(table, head.log);
    write(table, head.first);
    table.varint(head.count);
    write_fixed(table, head.previous_epoch);
    table.varint(head.unix_ms);
    table.bytes(ticket);
    table.varint(topics_.size());
    const base::SipKey parts = part_key(head.first), salts = salt_key(key, head.first);
    std::vector<base::Bytes> bodies;
    for (auto& [topic, events] : topics_) {
        Writer body(events.bytes.size() + topic.size() + 16);
        write_fixed(body, base::siphash(salts, base::as_bytes(topic)));
        body.text(topic);
        body.varint(events.count);
        body.raw(events.bytes.take());
        table.varint(static_cast<std::uint64_t>(std::ranges::count(topic, '/')));
        std::string_view rest = topic;
        for (take_part(rest); !rest.empty();)
            write_fixed(table, base::siphash(parts, base::as_bytes(take_part(rest))));
        table.raw(base::blake2b(bodies.emplace_back(body.take())));
    }
    const base::Bytes table_bytes = table.take();
    Writer out(table_bytes.size() + bytes_ + 128);
    out.bytes(table_bytes);
    out.raw(key.sign(signed_part(table_bytes)));
    for (const base::Bytes& body : bodies)
        out.bytes(body);
    *this = {};
    return out.take();
}

}  // namespace grapevine::wire

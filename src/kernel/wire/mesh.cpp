#include "kernel/wire/mesh.hpp"

#include <algorithm>

#include "base/wire/postcard.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire {

namespace {

enum class Tag : std::uint8_t {
    hello = 0x01,
    refused = 0x02,
    service = 0x04,
    ping = 0x10,
    pong = 0x11,
    echo = 0x12,
    observed = 0x13,
    punch_me = 0x14,
    introduce = 0x15,
    locate = 0x16,
    located = 0x17,
    sync = 0x20,
};
enum RangeContent : std::uint8_t { kNothing = 0, kSummary = 1, kEntries = 2 };

Tag tag_of(const MeshFrame& frame) {
    constexpr std::array<Tag, std::variant_size_v<MeshFrame>> kTags{
        Tag::hello,    Tag::refused,  Tag::ping,      Tag::pong,   Tag::echo,    Tag::sync,
        Tag::observed, Tag::punch_me, Tag::introduce, Tag::locate, Tag::located, Tag::service};
    return kTags[frame.index()];
}

std::optional<FrameRule> rule_of(std::uint8_t tag) {
    switch (static_cast<Tag>(tag)) {
        case Tag::hello: return FrameRule{"hello", kMeshSmallFrameMax};
        case Tag::refused: return FrameRule{"refused", kMeshSmallFrameMax + kRefusalDetailMax};
        case Tag::ping: return FrameRule{"ping", kMeshSmallFrameMax};
        case Tag::pong: return FrameRule{"pong", kMeshSmallFrameMax};
        case Tag::echo: return FrameRule{"echo", kMeshFrameMax};
        case Tag::sync: return FrameRule{"sync turn", kMeshFrameMax};
        case Tag::service: return FrameRule{"service frame", kMeshFrameMax};
        case Tag::observed: return FrameRule{"observed address", kMeshSmallFrameMax};
        case Tag::punch_me: return FrameRule{"punch me", kMeshSmallFrameMax};
        case Tag::introduce: return FrameRule{"introduce", kMeshSmallFrameMax};
        case Tag::locate: return FrameRule{"locate", kMeshSmallFrameMax};
        case Tag::located: return FrameRule{"located", kMeshSmallFrameMax};
    }
    return std::nullopt;
}

constexpr FrameFamily kMeshFrames{"mesh", rule_of};

void write(Writer& out, const Hello& hello) {
    out.u8(hello.version);
    out.text(hello.mesh);
    out.text(hello.type);
    out.varint(hello.incarnation);
    out.bytes(hello.ticket);
    TrailingFields fields(out);
    write_context(fields, hello.context);
    write_times(fields, hello.times);
    write_release(fields, hello.release);
    if (hello.is_leaf) fields.present();
}

void write(Writer& out, const Refused& refused) {
    out.u8(static_cast<std::uint8_t>(refused.code));
    out.text(refused.text);
    if (!refused.detail.empty()) TrailingFields(out).present().bytes(refused.detail);
}

void write(Writer& out, const ServiceFrame& frame) {
    out.u8(frame.kind);
    out.bytes(frame.message);
    write_context(out, frame.context);
}

void write(Writer& out, const Ping& ping) {
    out.varint(ping.nonce);
    write_context(out, ping.context);
}
void write(Writer& out, const Pong& pong) {
    out.varint(pong.nonce);
    write_answer(out, pong.context, pong.times);
}
void write(Writer& out, const Echo& echo) {
    out.bytes(echo.payload);
}

void write(Writer& out, const ObservedAddress& observed) {
    write(out, observed.address);
}

void write(Writer& out, const base::EndpointId& id, const std::vector<base::SocketAddr>& addresses) {
    out.raw(id.view());
    out.varint(addresses.size());
    for (const auto& address : addresses)
        write(out, address);
}
void write(Writer& out, const PunchMe& punch) {
    write(out, punch.who, punch.addresses);
    TrailingFields fields(out);
    if (punch.ports != OuterPorts::untold || punch.fresh) fields.present().u8(static_cast<std::uint8_t>(punch.ports));
    if (punch.fresh) write(fields.present(), *punch.fresh);
}
void write(Writer& out, const Introduce& introduce) {
    write(out, introduce.to, introduce.addresses);
}
void write(Writer& out, const Locate& locate) {
    out.raw(locate.who.view());
}
void write(Writer& out, const Located& located) {
    out.u8(located.address ? 1 : 0);
    if (located.address) write(out, *located.address);
    out.varint(located.other_port);
}

void write(Writer& out, const std::vector<KnownEntry>& entries) {
    out.varint(entries.size());
    for (const auto& entry : entries) {
        out.raw(entry.id.view());
        out.varint(entry.sequence.value);
    }
}

std::size_t size_of(const std::vector<KnownEntry>& entries) {
    std::size_t size = varint_size(entries.size());
    for (const auto& entry : entries)
        size += base::kIdBytes + varint_size(entry.sequence.value);
    return size;
}

void write(Writer& out, const SyncRange& range) {
    out.raw(range.from.view());
    if (const auto* summary = std::get_if<Fingerprint>(&range.content)) {
        out.u8(kSummary);
        out.raw(summary->bytes);
    } else if (const auto* entries = std::get_if<std::vector<KnownEntry>>(&range.content)) {
        out.u8(kEntries);
        write(out, *entries);
    } else {
        out.u8(kNothing);
    }
}

void write(Writer& out, const SyncTurn& turn) {
    out.varint(turn.ranges.size());
    for (const auto& range : turn.ranges)
        write(out, range);
    out.varint(turn.wanted.size());
    for (const auto& id : turn.wanted)
        out.raw(id.view());
    out.varint(turn.signed_messages.size());
    for (const auto& signed_message : turn.signed_messages)
        out.bytes(signed_message);
    write(out, turn.tombstones);
    write_context(out, turn.context);
}

base::Bytes copy_of(base::ByteView bytes) {
    return {bytes.begin(), bytes.end()};
}

std::string read_name(Reader& in, std::string_view what) {
    auto name = parse_name(what, base::as_text(in.bytes(what, kMeshSmallFrameMax)));
    if (name) return *std::move(name);
    in.fail(what, name.error().message);
    return {};
}

Hello read_hello(Reader& in) {
    Hello hello;
    hello.version = in.u8("version");
    hello.mesh = read_name(in, "mesh");
    hello.type = read_name(in, "type");
    hello.incarnation = in.u64("incarnation");
    const base::ByteView ticket = in.bytes("ticket", kAdmissionTicketMax);
    hello.ticket.assign(ticket.begin(), ticket.end());
    hello.context = read_context(in);
    hello.times = read_answer_times(in);
    hello.release = read_release(in);
    hello.is_leaf = in.has_trailing("leaf");
    return hello;
}

Ping read_ping(Reader& in) {
    Ping ping;
    ping.nonce = in.u64("nonce");
    ping.context = read_context(in);
    return ping;
}

Pong read_pong(Reader& in) {
    Pong pong;
    pong.nonce = in.u64("nonce");
    pong.context = read_context(in);
    pong.times = read_answer_times(in);
    return pong;
}

Refused read_refused(Reader& in) {
    Refused refused;
    refused.code =
        static_cast<RefusalCode>(in.discriminant_or("code", 5, static_cast<std::uint32_t>(RefusalCode::protocol)));
    refused.text = base::to_text(in.bytes("text", kRefusalTextMax));
    const auto printable = [](char c) { return c >= 0x20 && c < 0x7f; };
    if (!std::all_of(refused.text.begin(), refused.text.end(), printable)) in.fail("text", "must be printable ASCII");
    if (in.has_trailing("detail")) refused.detail = copy_of(in.bytes("detail", kRefusalDetailMax));
    return refused;
}

Echo read_echo(Reader& in) {
    const base::ByteView payload = in.bytes("payload", kEchoMax);
    return Echo{base::Bytes(payload.begin(), payload.end())};
}

// Reads the entries of one range. `budget` is how many more entries the frame may contain.
std::vector<KnownEntry> read_entries(Reader& in, const base::EndpointId& from, std::size_t& budget) {
    const std::size_t count = in.count("entries", budget);
    budget -= count;
    std::vector<KnownEntry> entries;
    for (std::size_t i = 0; i < count && in.ok(); ++i) {
        const auto id = in.id<base::EndpointId>("entry");
        if (entries.empty() ? id < from : id <= entries.back().id)
            in.fail("entry", "ids must ascend from the start of the range");
        entries.push_back({id, Sequence{in.u64("sequence")}});
    }
    return entries;
}

std::vector<base::SocketAddr> read_addresses(Reader& in) {
    const std::size_t count = in.count("addresses", kPunchAddrsMax);
    std::vector<base::SocketAddr> addresses;
    for (std::size_t i = 0; i < count && in.ok(); ++i)
        addresses.push_back(read_socket_addr(in));
    return addresses;
}

PunchMe read_punch_me(Reader& in) {
    PunchMe punch;
    punch.who = in.id<base::EndpointId>("who");
    punch.addresses = read_addresses(in);
    if (in.has_trailing("ports")) punch.ports = static_cast<OuterPorts>(in.discriminant_or("ports", 3, 0));
    if (in.has_trailing("fresh port")) punch.fresh = read_socket_addr(in);
    return punch;
}

Introduce read_introduce(Reader& in) {
    Introduce introduce;
    introduce.to = in.id<base::EndpointId>("to");
    introduce.addresses = read_addresses(in);
    return introduce;
}

Located read_located(Reader& in) {
    Located located;
    if (in.boolean("seen")) located.address = read_socket_addr(in);
    located.other_port = in.u16("other port");
    return located;
}

SyncRange read_range(Reader& in, std::size_t& budget) {
    SyncRange range;
    range.from = in.id<base::EndpointId>("range");
    switch (in.discriminant("range content", 3)) {
        case kSummary: range.content = Fingerprint{in.array<16>("fingerprint")}; break;
        case kEntries: range.content = read_entries(in, range.from, budget); break;
        default: break;
    }
    return range;
}

// Whether `range` may be followed by one that starts at `next`.
bool ends_before(const SyncRange& range, const base::EndpointId& next) {
    const auto* entries = std::get_if<std::vector<KnownEntry>>(&range.content);
    return range.from < next && (entries == nullptr || entries->empty() || entries->back().id < next);
}

std::vector<SyncRange> read_ranges(Reader& in) {
    const std::size_t count = in.count("ranges", kSyncRangesMax);
    std::size_t budget = kSyncItemsMax;
    std::vector<SyncRange> ranges;
    for (std::size_t i = 0; i < count && in.ok(); ++i) {
        SyncRange range = read_range(in, budget);
        if (!ranges.empty() && !ends_before(ranges.back(), range.from))
            in.fail("range", "must begin after the one before");
        ranges.push_back(std::move(range));
    }
    return ranges;
}

SyncTurn read_sync(Reader& in) {
    SyncTurn turn;
    turn.ranges = read_ranges(in);
    const std::size_t wanted = in.count("wanted", kSyncItemsMax);
    for (std::size_t i = 0; i < wanted && in.ok(); ++i)
        turn.wanted.push_back(in.id<base::EndpointId>("wanted id"));
    const std::size_t signed_messages = in.count("signed messages", kSyncSignedMessagesMax);
    for (std::size_t i = 0; i < signed_messages && in.ok(); ++i) {
        const base::ByteView bytes = in.bytes("signed message", kSignedMessageMax);
        turn.signed_messages.emplace_back(bytes.begin(), bytes.end());
    }
    const std::size_t tombstones = in.count("tombstones", kSyncItemsMax);
    for (std::size_t i = 0; i < tombstones && in.ok(); ++i)
        turn.tombstones.push_back({in.id<base::EndpointId>("tombstone"), Sequence{in.u64("sequence")}});
    turn.context = read_context(in);
    return turn;
}

MeshFrame read_frame(Tag tag, Reader& in) {
    switch (tag) {
        case Tag::hello: return read_hello(in);
        case Tag::refused: return read_refused(in);
        case Tag::ping: return read_ping(in);
        case Tag::pong: return read_pong(in);
        case Tag::echo: return read_echo(in);
        case Tag::service:
            return ServiceFrame{in.u8("kind"), copy_of(in.bytes("message", kServiceMessageMax)), read_context(in)};
        case Tag::observed: return ObservedAddress{read_socket_addr(in)};
        case Tag::punch_me: return read_punch_me(in);
        case Tag::introduce: return read_introduce(in);
        case Tag::locate: return Locate{in.id<base::EndpointId>("who")};
        case Tag::located: return read_located(in);
        case Tag::sync: break;
    }
    return read_sync(in);
}

}  // namespace

std::size_t payload_size(const SyncTurn& turn) {
    std::size_t size = varint_size(turn.ranges.size()) + varint_size(turn.wanted.size()) +
                       varint_size(turn.signed_messages.size()) + turn.wanted.size() * base::kIdBytes;
    for (const auto& range : turn.ranges) {
        size += base::kIdBytes + 1;
        if (std::holds_alternative<Fingerprint>(range.content)) size += std::tuple_size_v<decltype(Fingerprint::bytes)>;
        if (const auto* entries = std::get_if<std::vector<KnownEntry>>(&range.content)) size += size_of(*entries);
    }
    size += size_of(turn.tombstones);
    for (const auto& signed_message : turn.signed_messages)
        size += varint_size(signed_message.size()) + signed_message.size();
    return size + (carried(turn.context).is_valid() ? kContextBytes : 0);
}

base::Bytes encode(const MeshFrame& frame) {
    Writer payload;
    std::visit([&](const auto& value) { write(payload, value); }, frame);
    return frame_bytes(static_cast<std::uint8_t>(tag_of(frame)), payload.take());
}

base::Result<MeshFrame> decode_mesh_frame(std::uint8_t tag, base::ByteView payload) {
    const auto rule = check_frame(kMeshFrames, tag, payload.size());
    if (!rule) return tl::unexpected(rule.error());
    Reader in(rule->name, payload);
    auto frame = read_frame(static_cast<Tag>(tag), in);
    return in.finish(std::move(frame));
}

MeshFrameReader::MeshFrameReader() : splitter_(kMeshFrames) {}

}  // namespace grapevine::wire

#include "services/leaves/frames.hpp"

#include "base/overloaded.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire {

namespace {

constexpr std::size_t kFrameOfLeafMax = kSignedMessageMax + 64;
constexpr std::size_t kSoughtNameMax = 3 * kNameMax + 2 * base::kIdBytes + 3;

template <std::size_t Limit>
std::optional<FrameRule> rule_of_leaf_frame(std::uint8_t tag) {
    if (tag < kAttachTag || tag >= kAttachTag + std::variant_size_v<LeafFrame>) return std::nullopt;
    return FrameRule{"attachment frame", Limit};
}
constexpr FrameFamily kFramesOfLeaves{"attachment", rule_of_leaf_frame<kFrameOfLeafMax>};
constexpr FrameFamily kFramesOfParents{"attachment", rule_of_leaf_frame<kMeshFrameMax>};

void write_digests(Writer& out, const std::vector<base::Bytes>& digests) {
    out.varint(digests.size());
    for (const base::Bytes& digest : digests)
        out.bytes(digest);
}

base::Bytes read_envelope_bytes(Reader& in, std::size_t limit) {
    const base::ByteView bytes = in.bytes("signed message", limit);
    return {bytes.begin(), bytes.end()};
}

std::vector<base::Bytes> read_digests(Reader& in, std::size_t limit) {
    std::vector<base::Bytes> digests(in.count("digests", limit));
    for (base::Bytes& digest : digests)
        digest = read_envelope_bytes(in, kSignedMessageMax);
    return digests;
}

Declined read_declined(Reader& in) {
    Declined declined{base::to_text(in.bytes("text", kRefusalTextMax))};
    declined.others.resize(in.count("others", kOtherParentsMax));
    for (EndpointAddr& other : declined.others)
        other = {in.id<base::EndpointId>("id"), read_transport_addrs(in, kDigestAddrsMax)};
    return declined;
}

LeafRow read_leaf_row(Reader& in) {
    LeafRow row{in.id<base::EndpointId>("id"), in.id<base::EndpointId>("parent"),
                base::to_text(in.bytes("type", kNameMax)), base::to_text(in.bytes("host name", kNameMax)),
                in.u64("quiet")};
    if (!parse_name("", row.type) || !(row.host.empty() || parse_name("", row.host)))
        in.fail("row", "has an invalid name");
    return row;
}

}  // namespace

base::Bytes encode_leaf_frame(const LeafFrame& frame) {
    Writer out;
    std::visit(base::Overloaded{
                   [&](const Attach& attach) {
                       out.varint(attach.keep_alive_ms);
                       out.boolean(attach.insists);
                       out.bytes(attach.digest);
                   },
                   [&](const Attached& attached) {
                       out.varint(attached.return_after_ms);
                       write_digests(out, attached.view);
                   },
                   [&](const Declined& declined) {
                       out.text(declined.text);
                       out.varint(declined.others.size());
                       for (const EndpointAddr& other : declined.others) {
                           out.raw(other.id.view());
                           write(out, normal_addrs(other.addrs, kDigestAddrsMax));
                       }
                   },
                   [&](const SignedUpdate& update) { out.bytes(update.envelope); },
                   [&](const Unlisted& unlisted) { out.raw(unlisted.member.view()); },
               },
               frame);
    return frame_bytes(static_cast<std::uint8_t>(kAttachTag + frame.index()), out.take());
}

base::Result<LeafFrame> decode_leaf_frame(std::uint8_t tag, base::ByteView payload) {
    const auto rule = check_frame(kFramesOfParents, tag, payload.size());
    if (!rule) return tl::unexpected(rule.error());
    Reader in(rule->name, payload);
    switch (tag - kAttachTag) {
        case 0:
            return in.finish<LeafFrame>(
                Attach{in.u32("keep-alive"), in.boolean("insists"), read_envelope_bytes(in, kSignedMessageMax)});
        case 1: return in.finish<LeafFrame>(Attached{in.u32("delay"), read_digests(in, kViewMax)});
        case 2: return in.finish<LeafFrame>(read_declined(in));
        case 3: return in.finish<LeafFrame>(SignedUpdate{read_envelope_bytes(in, kMeshFrameMax)});
        default: return in.finish<LeafFrame>(Unlisted{in.id<base::EndpointId>("member")});
    }
}

LeafFrameReader::LeafFrameReader(From from) : splitter_(from == From::leaf ? kFramesOfLeaves : kFramesOfParents) {}

ServiceFrame frame_of(const WakeLeaf& wake) {
    Writer out;
    out.raw(wake.leaf.view());
    out.raw(wake.caller.view());
    out.varint(wake.addresses.size());
    for (const base::SocketAddr& address : wake.addresses)
        write(out, address);
    return {kWakeLeafKind, out.take()};
}

base::Result<WakeLeaf> decode_wake_leaf(base::ByteView message) {
    Reader in("wake a leaf", message);
    WakeLeaf wake{in.id<base::EndpointId>("leaf"), in.id<base::EndpointId>("caller")};
    wake.addresses.resize(in.count("addresses", kPunchAddrsMax));
    for (base::SocketAddr& address : wake.addresses)
        address = read_socket_addr(in);
    return in.finish(std::move(wake));
}

ServiceFrame frame_of(const FindLeaves& query) {
    Writer out;
    out.text(query.name);
    out.boolean(query.is_everywhere);
    out.boolean(query.after.has_value());
    if (query.after) out.raw(query.after->view());
    return {kFindLeavesKind, out.take()};
}

ServiceFrame frame_of(const FoundLeaves& answer) {
    Writer out;
    out.boolean(answer.is_complete);
    out.boolean(answer.has_more);
    write_digests(out, answer.digests);
    out.varint(answer.rows.size());
    for (const LeafRow& row : answer.rows) {
        out.raw(row.id.view());
        out.raw(row.parent.view());
        out.text(row.type);
        out.text(row.host);
        out.varint(row.quiet_ms);
    }
    return {kFoundLeavesKind, out.take()};
}

base::Result<FindLeaves> decode_find_leaves(base::ByteView message) {
    Reader in("search for leaves", message);
    FindLeaves query{base::to_text(in.bytes("name", kSoughtNameMax)), in.boolean("everywhere")};
    if (in.boolean("has cursor")) query.after = in.id<base::EndpointId>("cursor");
    const std::string_view node = split_service(query.name).node;
    if (!query.name.empty() && !split_name(node) && !base::EndpointId::parse(node))
        in.fail("name", "must be an id, or a full name");
    return in.finish(std::move(query));
}

base::Result<FoundLeaves> decode_found_leaves(base::ByteView message) {
    Reader in("found leaves", message);
    FoundLeaves answer{in.boolean("complete"), in.boolean("more"), read_digests(in, kFoundDigestsMax)};
    answer.rows.resize(in.count("rows", kLeafRowsMax));
    for (std::size_t i = 0; i < answer.rows.size(); ++i) {
        answer.rows[i] = read_leaf_row(in);
        if (i > 0 && answer.rows[i].id <= answer.rows[i - 1].id) in.fail("rows", "must ascend");
    }
    if (answer.has_more && answer.rows.size() < kLeafRowsMax) in.fail("rows", "must fill the page if there are more");
    return in.finish(std::move(answer));
}

}  // namespace grapevine::wire

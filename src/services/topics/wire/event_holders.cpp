#include "services/topics/wire/event_holders.hpp"

#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"
#include "services/admission/wire/strict_envelope.hpp"
#include "services/fabric/wire/watch.hpp"

namespace grapevine::wire {

base::Bytes encode(const HoldersQuery& query) {
    Writer out;
    out.u8(static_cast<std::uint8_t>(query.subject));
    out.text(query.after);
    return out.take();
}

base::Bytes encode(const HoldersPage& page) {
    Writer out;
    out.varint(page.meshes.size());
    for (const HoldingMesh& mesh : page.meshes) {
        out.text(mesh.mesh);
        out.varint(mesh.holdings.tenants.bits);
        out.varint(mesh.holdings.version);
        out.boolean(mesh.is_closed);
    }
    out.varint(page.holders.size());
    for (const LogHolder& holder : page.holders) {
        out.raw(holder.id.view());
        out.text(holder.type);
        out.varint(holder.started_unix_ms);
        out.varint(holder.holdings.publishes.bits);
        out.varint(holder.holdings.keeps.bits);
        out.varint(holder.holdings.retired.bits);
    }
    out.boolean(page.has_more);
    return out.take();
}

base::Result<HoldersQuery> decode_holders_query(base::ByteView payload) {
    Reader in("query for holders", payload);
    return in.finish(HoldersQuery{static_cast<HoldersQuery::Subject>(in.discriminant("subject", 2)),
                                  base::to_text(in.bytes("after", 2 * base::kIdBytes))});
}

base::Result<HoldersPage> decode_holders_page(base::ByteView payload) {
    Reader in("list of holders", payload);
    HoldersPage page;
    page.meshes.resize(in.count("meshes", kHoldersPageMax));
    for (HoldingMesh& mesh : page.meshes)
        mesh = {read_checked_name(in, "mesh"), {{in.u64("tenants")}, in.u32("version")}, in.boolean("closed")};
    page.holders.resize(in.count("holders", kHoldersPageMax));
    for (LogHolder& holder : page.holders)
        holder = {in.id<base::EndpointId>("id"),
                  read_checked_name(in, "type"),
                  in.u64("start time"),
                  {{in.u64("publishes")}, {in.u64("keeps")}, 0, {in.u64("retired")}}};
    page.has_more = in.boolean("more");
    return in.finish(std::move(page));
}

std::string holders_target(const base::EndpointId& gateway) {
    return gateway.hex().append(kHoldersSuffix);
}

bool is_reserved_name(std::string_view name) {
    return name.ends_with(kHoldersSuffix) || is_watch_name(name);
}

}  // namespace grapevine::wire

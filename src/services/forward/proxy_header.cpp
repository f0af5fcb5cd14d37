#include "services/forward/proxy_header.hpp"

#include <string_view>

#include "base/wire/postcard.hpp"

namespace grapevine::services::forward {
namespace {

constexpr std::string_view kProxySignature{"\r\n\r\n\0\r\nQUIT\n", 12};
constexpr std::uint8_t kProxiedVersion2 = 0x21, kTcpOverIpv6 = 0x21, kUniqueLocal = 0xfd, kFirstCustomField = 0xe0;

void write_sized(wire::Writer& out, base::ByteView bytes) {
    out.u8(static_cast<std::uint8_t>(bytes.size() >> 8U));
    out.u8(static_cast<std::uint8_t>(bytes.size()));
    out.raw(bytes);
}

}  // namespace

base::Bytes proxy_header(const Caller& caller, const base::EndpointId& self) {
    wire::Writer body, out;
    for (const base::EndpointId& id : {caller.id, self}) {
        body.u8(kUniqueLocal);
        body.raw(id.view().first(15));
    }
    body.raw(base::Bytes(4));  // Nodes have no ports.
    std::uint8_t field = kFirstCustomField;
    for (const std::string& value : {caller.id.hex(), caller.name(), std::string(caller.is_vouched ? "1" : "0")}) {
        body.u8(field++);
        write_sized(body, base::as_bytes(value));
    }
    out.raw(base::as_bytes(kProxySignature));
    out.u8(kProxiedVersion2);
    out.u8(kTcpOverIpv6);
    write_sized(out, body.take());
    return out.take();
}

}  // namespace grapevine::services::forward

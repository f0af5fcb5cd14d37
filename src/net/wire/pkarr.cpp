#include "net/wire/pkarr.hpp"

#include <algorithm>

#include "base/wire/postcard.hpp"

namespace grapevine::wire {

namespace {

// One record for each string, as iroh has it.
base::Bytes dns_of(const base::EndpointId& id, const EndpointTxt& txt) {
    DnsMessage message;
    message.kind = DnsKind::response;
    for (std::string& text : txt_strings(txt))
        message.answers.push_back({endpoint_txt_name(id), kPkarrTtlSeconds, DnsText{{std::move(text)}}});
    return encode(message);
}

}  // namespace

base::Bytes pkarr_signed_bytes(std::uint64_t timestamp_us, base::ByteView dns) {
    base::Bytes bytes =
        base::to_bytes("3:seqi" + std::to_string(timestamp_us) + "e1:v" + std::to_string(dns.size()) + ":");
    bytes.insert(bytes.end(), dns.begin(), dns.end());
    return bytes;
}

PkarrPacket make_pkarr(const base::SecretKey& key, EndpointTxt txt, std::uint64_t timestamp_us) {
    PkarrPacket packet;
    packet.timestamp_us = timestamp_us;
    packet.dns = dns_of(key.id(), txt);
    while (packet.dns.size() > kPkarrDnsMax && !txt.addrs.empty()) {
        txt.addrs.pop_back();
        packet.dns = dns_of(key.id(), txt);
    }
    packet.signature = key.sign(pkarr_signed_bytes(timestamp_us, packet.dns));
    return packet;
}

base::Bytes encode(const PkarrPacket& packet) {
    base::Bytes body(packet.signature.begin(), packet.signature.end());
    base::append_big_endian(body, packet.timestamp_us, 8);
    body.insert(body.end(), packet.dns.begin(), packet.dns.end());
    return body;
}

base::Result<PkarrPacket> decode_pkarr(const base::EndpointId& signer, base::ByteView body) {
    Reader in("pkarr packet", body);
    if (body.size() > kPkarrBodyMax) in.fail("DNS message", "more than 1000 bytes");
    PkarrPacket packet;
    packet.signature = in.array<64>("signature");
    packet.timestamp_us = read_eight(in, "timestamp");
    const base::ByteView dns = in.raw("DNS message", in.remaining());
    packet.dns.assign(dns.begin(), dns.end());
    if (in.ok() && !base::verify(signer, pkarr_signed_bytes(packet.timestamp_us, dns), packet.signature))
        in.fail("signature", "is not by " + signer.short_hex());
    return in.finish(std::move(packet));
}

base::Result<EndpointTxt> endpoint_txt_in(const PkarrPacket& packet, const base::EndpointId& signer) {
    const auto message = decode_dns(packet.dns);
    if (!message) return tl::unexpected(message.error());
    return endpoint_txt_in(*message, endpoint_txt_name(signer));
}

}  // namespace grapevine::wire

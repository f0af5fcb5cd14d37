#pragma once

// pkarr's signed packets: DNS records under an Ed25519 key, signed by it. A server or the BitTorrent DHT keeps the
// newest one of each key (BEP 44, where the timestamp is the sequence number), and cannot change it.
//
//   signature 64 bytes · timestamp u64 big-endian, microseconds of the Unix epoch · DNS message, at most 1000 bytes
//
// This is the body of HTTP requests and answers; the key is in their path. The signature covers the bytes
// "3:seqi<timestamp>e1:v<size>:" and the DNS message.

#include <cstdint>
#include <string>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "net/wire/endpoint_txt.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kPkarrDnsMax = 1000;
inline constexpr std::size_t kPkarrBodyMax = 64 + 8 + kPkarrDnsMax;
inline constexpr std::uint32_t kPkarrTtlSeconds = 30;  // The same as iroh's publisher.

struct PkarrPacket {
    base::Signature signature{};
    std::uint64_t timestamp_us = 0;
    base::Bytes dns;
    friend bool operator==(const PkarrPacket&, const PkarrPacket&) = default;
};

base::Bytes pkarr_signed_bytes(std::uint64_t timestamp_us, base::ByteView dns);

// Addresses that do not fit are left out, the last ones first.
PkarrPacket make_pkarr(const base::SecretKey& key, EndpointTxt txt, std::uint64_t timestamp_us);
base::Bytes encode(const PkarrPacket& packet);
// Errors: sizes, and a signature that is not `signer`'s.
base::Result<PkarrPacket> decode_pkarr(const base::EndpointId& signer, base::ByteView body);
// Fails if the DNS message is malformed.
base::Result<EndpointTxt> endpoint_txt_in(const PkarrPacket& packet, const base::EndpointId& signer);

}  // namespace grapevine::wire

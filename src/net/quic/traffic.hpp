#pragma once

// Counts an endpoint's traffic by purpose.
//
// QUIC mixes the streams of a connection in its packets, so bytes are attributed by connection. They count for the
// highest class that the connection has been used for so far. Its handshake counts for the class of its first use.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace grapevine::quic {

// In ascending order of precedence.
enum class TrafficClass : std::uint8_t {
    strangers,   // Incoming connections that proved nothing.
    membership,  // Gossip, failure detection, anti-entropy and admission.
    paths,       // Address discovery, hole punching and probes of paths.
    data,        // What applications send, and the lookups for it.
};
inline constexpr std::array<std::string_view, 4> kTrafficClassNames{"strangers", "membership", "paths", "data"};

struct Usage {
    std::uint64_t bytes_sent = 0, bytes_received = 0;  // Without the headers of IP, UDP and relays.
    std::uint64_t handshakes = 0;                      // Begun by either side, with any outcome.

    [[nodiscard]] std::uint64_t bytes() const { return bytes_sent + bytes_received; }
    friend Usage operator+(const Usage& a, const Usage& b) {
        return {a.bytes_sent + b.bytes_sent, a.bytes_received + b.bytes_received, a.handshakes + b.handshakes};
    }
    friend Usage operator-(const Usage& a, const Usage& b) {
        return {a.bytes_sent - b.bytes_sent, a.bytes_received - b.bytes_received, a.handshakes - b.handshakes};
    }
};

struct Traffic {
    std::array<Usage, kTrafficClassNames.size()> classes{};

    [[nodiscard]] const Usage& operator[](TrafficClass which) const { return classes[static_cast<std::size_t>(which)]; }
    void add(TrafficClass which, const Usage& more) {
        classes[static_cast<std::size_t>(which)] = (*this)[which] + more;
    }
    // The mesh's own overhead.
    [[nodiscard]] Usage upkeep() const { return (*this)[TrafficClass::membership] + (*this)[TrafficClass::paths]; }
};

// Attributes the usage of one connection.
struct TrafficMeter {
    std::optional<TrafficClass> used_for;
    TrafficClass if_unused = TrafficClass::strangers;
    Usage counted;  // The part already added to the endpoint's totals.
};

}  // namespace grapevine::quic

#pragma once

// The relays that digests and summaries name, from which a node chooses its own (host/stack/relay_plan.hpp).

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::node {

inline constexpr std::size_t kKnownRelaysMax = 16;
// Of one node: its home and its spare, each by both IP versions. Further ones are ignored.
inline constexpr std::size_t kRelaysAnnouncedMax = 4;

struct KnownRelay {
    wire::RelayUrl url;
    std::size_t users = 0;                          // Nodes that name it.
    std::optional<base::EndpointId> server{};       // The node that announces the relay's address as its own.
    std::optional<wire::RelayUrl> other_version{};  // The same relay by the other IP version.
    friend bool operator==(const KnownRelay&, const KnownRelay&) = default;
};

// Counts what nodes say of their relays.
class RelayCensus {
public:
    // Which URLs are one relay is taken from its server and from gateways. Others only repeat it, and would keep a URL
    // alive that the server has given up.
    enum class Role : std::uint8_t { gateway, other };
    void add(const base::EndpointId& id, const std::vector<wire::TransportAddr>& addrs, Role role);
    // The kKnownRelaysMax that are used most, sorted by URL.
    [[nodiscard]] std::vector<KnownRelay> relays() const;
    [[nodiscard]] std::size_t nodes_without() const { return nodes_without_; }

private:
    struct Counted {
        KnownRelay relay;
        std::optional<base::SocketAddr> at;
    };
    std::map<wire::RelayUrl, Counted> counted_;
    std::size_t nodes_without_ = 0;
};

struct KnownRelays {
    std::vector<KnownRelay> relays;
    std::size_t members_without = 0;  // Zero as long as no member has named any.
};

}  // namespace grapevine::node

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
// Relay URLs per node: its home and spare relay, each over IPv4 and IPv6. Further ones are ignored.
inline constexpr std::size_t kRelaysAnnouncedMax = 4;

struct KnownRelay {
    wire::RelayUrl url;
    std::size_t users = 0;                          // The number of nodes that announce it.
    std::optional<base::EndpointId> server{};       // The node that announces the relay's address as its own.
    std::optional<wire::RelayUrl> other_version{};  // The same relay's URL for the other IP version.
    friend bool operator==(const KnownRelay&, const KnownRelay&) = default;
};

// Counts the relays that nodes announce.
class RelayCensus {
public:
    // Only a relay's server and gateways are trusted to tell which URLs belong to the same relay. Other nodes only
    // repeat that, and would keep alive a URL that the server has dropped.
    enum class Role : std::uint8_t { gateway, other };
    void add(const base::EndpointId& id, const std::vector<wire::TransportAddr>& addrs, Role role);
    // Returns the kKnownRelaysMax most used relays, sorted by URL.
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
    std::size_t members_without = 0;  // Members with no relay; zero until some member announces one.
};

}  // namespace grapevine::node

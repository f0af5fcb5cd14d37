#pragma once

// Publishes this node in the BitTorrent DHT, and looks up other nodes there by id. Like iroh and pkarr, it stores pkarr
// packets as signed items (BEP 44). The DHT forgets an item after about two hours, so the item is stored again every
// kRepublish. paths::DhtSearch implements the protocol.

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "host/discovery/finder.hpp"
#include "net/paths/dht.hpp"
#include "net/wire/addr.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/host_resolver.hpp"
#include "platform/net/udp_socket.hpp"

namespace grapevine::host {

class DhtFinder final : public Finder {
public:
    // Concurrent searches. Extra requests are dropped and retried later.
    static constexpr std::size_t kSearchesMax = 4;
    static constexpr base::Duration kRepublish = std::chrono::hours(1);
    // Retry interval while no DHT node stores the item.
    static constexpr base::Duration kRetry = std::chrono::seconds(30);

    // `runtime` outlives the finder. `own` supplies the data to publish.
    static base::Result<std::unique_ptr<DhtFinder>> open(io::Runtime& runtime, std::vector<io::HostPort> bootstrap,
                                                         const base::SecretKey& key,
                                                         std::function<wire::EndpointAddr()> own, Found found);
    DhtFinder(const DhtFinder&) = delete;
    DhtFinder& operator=(const DhtFinder&) = delete;

    void look_up(const base::EndpointId& id) override;
    void publish(const std::vector<base::SocketAddr>& addrs) override;

private:
    struct Search {
        std::unique_ptr<paths::DhtSearch> core;
        std::unique_ptr<io::Resolver> resolver;  // Resolves the bootstrap node.
        io::Task timer;
        bool is_own = false;  // This search stores this node's item.
    };
    DhtFinder(io::Runtime& runtime, std::vector<io::HostPort> bootstrap, const base::SecretKey& key,
              std::function<wire::EndpointAddr()> own, Found found);
    void begin(const base::EndpointId& id, std::optional<wire::PkarrPacket> item);
    void on_readable();
    void carry_out(Search& search, const paths::DhtEffects& effects);
    void arm(Search& search);
    void put();
    void put_after(base::Duration delay);

    io::Runtime& runtime_;
    std::vector<io::HostPort> bootstrap_;
    std::size_t next_bootstrap_ = 0;
    base::SecretKey key_;
    std::function<wire::EndpointAddr()> own_;
    Found found_;
    base::Rng rng_;
    std::unique_ptr<io::UdpSocket> socket_;
    io::FdWatch watch_;
    std::vector<Search> searches_;
    io::Task timer_;
};

}  // namespace grapevine::host

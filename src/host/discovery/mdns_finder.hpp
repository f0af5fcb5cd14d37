#pragma once

// Finds nodes on the local network, by running paths::Mdns on a multicast socket. An idle node wakes for the queries
// and answers of others, and for the rare timers of Mdns.

#include <memory>
#include <optional>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "host/discovery/finder.hpp"
#include "net/paths/mdns.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/multicast_socket.hpp"

namespace grapevine::host {

class MdnsFinder final : public Finder {
public:
    // `runtime` outlives it.
    static base::Result<std::unique_ptr<MdnsFinder>> open(io::Runtime& runtime, const base::EndpointId& self,
                                                          const base::SwarmId& swarm, paths::MeshView mesh,
                                                          Found found);
    MdnsFinder(const MdnsFinder&) = delete;
    MdnsFinder& operator=(const MdnsFinder&) = delete;

    void look_up(const base::EndpointId& id) override;
    void publish(const std::vector<base::SocketAddr>& addrs) override;
    void on_connectivity(paths::Connectivity connectivity) override;

    [[nodiscard]] const paths::MdnsCounters& counters() const { return core_.counters(); }

private:
    MdnsFinder(io::Runtime& runtime, const base::EndpointId& self, const base::SwarmId& swarm, paths::MeshView mesh,
               Found found);
    void carry_out(const paths::MdnsEffects& effects);
    void arm();

    io::Runtime& runtime_;
    Found found_;
    base::Rng rng_;
    paths::Mdns core_;
    std::unique_ptr<io::MulticastSocket> socket_;
    io::Task timer_;
};

}  // namespace grapevine::host

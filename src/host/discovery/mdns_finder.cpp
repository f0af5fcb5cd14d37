#include "host/discovery/mdns_finder.hpp"

#include <utility>

#include "platform/files/fd.hpp"

namespace grapevine::host {

base::Result<std::unique_ptr<MdnsFinder>> MdnsFinder::open(io::Runtime& runtime, const base::EndpointId& self,
                                                           const base::SwarmId& swarm, paths::MeshView mesh,
                                                           Found found) {
    std::unique_ptr<MdnsFinder> finder(new MdnsFinder(runtime, self, swarm, std::move(mesh), std::move(found)));
    auto socket = io::MulticastSocket::open(runtime, [raw = finder.get()](base::ByteView message, const auto& from) {
        paths::MdnsEffects effects;
        raw->core_.on_message(message, from, raw->runtime_.now(), effects);
        raw->carry_out(effects);
    });
    if (!socket) return tl::unexpected(socket.error());
    finder->socket_ = std::move(*socket);
    finder->on_connectivity(paths::Connectivity::isolated);
    return finder;
}

MdnsFinder::MdnsFinder(io::Runtime& runtime, const base::EndpointId& self, const base::SwarmId& swarm,
                       paths::MeshView mesh, Found found)
    : runtime_(runtime),
      found_(std::move(found)),
      rng_(io::seeded_rng()),
      core_(self, swarm, paths::MdnsConfig{}, std::move(mesh), rng_) {}

void MdnsFinder::look_up(const base::EndpointId& /*id*/) {
    core_.look_up(runtime_.now());
    arm();
}

// A new address may mean a new network with other nodes, so search again.
void MdnsFinder::publish(const std::vector<base::SocketAddr>& addrs) {
    core_.set_addrs(addrs);
    socket_->join_interfaces();
    core_.search_again(runtime_.now());
    arm();
}

void MdnsFinder::on_connectivity(paths::Connectivity connectivity) {
    core_.search(
        connectivity == paths::Connectivity::isolated ? paths::Mdns::Search::nodes : paths::Mdns::Search::splits,
        runtime_.now());
    arm();
}

void MdnsFinder::carry_out(const paths::MdnsEffects& effects) {
    for (const paths::MdnsEffect& effect : effects)
        if (const auto* message = std::get_if<paths::SendMulticast>(&effect))
            socket_->send(message->message);
        else
            found_(std::get<paths::Hint>(effect));
    arm();
}

void MdnsFinder::arm() {
    timer_.cancel();
    const auto due = core_.next_deadline();
    if (!due) return;
    const base::Duration distance = std::max(*due - runtime_.now(), base::Duration(0));
    timer_.at(runtime_, *due, distance / 8, [this] {
        paths::MdnsEffects effects;
        core_.on_deadline(runtime_.now(), effects);
        carry_out(effects);
    });
}

}  // namespace grapevine::host

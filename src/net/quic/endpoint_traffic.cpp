// Attributes the bytes and handshakes of connections (traffic.hpp).

#include <utility>

#include "net/quic/endpoint_impl.hpp"

namespace grapevine::quic {

void Endpoint::Impl::count_usage(Connection& connection) {
    TrafficMeter& meter = connection.meter;
    const Usage usage = connection.uncounted();
    traffic_.add(meter.used_for.value_or(meter.if_unused), usage);
    meter.counted = meter.counted + usage;
}

void Endpoint::Impl::note_use(ConnectionRef ref, TrafficClass use) {
    const auto found = connections_.find(ref);
    if (found == connections_.end()) return;
    Connection& connection = *found->second;
    const auto is_relayed = shared_.config.is_relayed;
    if (use == TrafficClass::data && is_relayed != nullptr && is_relayed(connection.remote()))
        relayed_users_.insert(connection.peer_id());
    if (connection.meter.used_for >= use) return;
    if (connection.meter.used_for) count_usage(connection);
    connection.meter.used_for = use;
}

Traffic Endpoint::Impl::traffic() const {
    Traffic all = traffic_;
    for (const auto& [ref, connection] : connections_)
        if (connection->meter.used_for) all.add(*connection->meter.used_for, connection->uncounted());
    return all;
}

void Endpoint::note_use(ConnectionRef connection, TrafficClass use) {
    impl_->note_use(connection, use);
}

std::set<base::EndpointId> Endpoint::take_relayed_users() {
    return impl_->take_relayed_users();
}

Traffic Endpoint::traffic() const {
    return impl_->traffic();
}

}  // namespace grapevine::quic

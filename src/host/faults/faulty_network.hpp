#pragma once

// Applies packet faults (packet_faults.hpp) between a host's sockets and its stack. It maps addresses to peers, and
// releases delayed datagrams on time. It exists only while there are faults.

#include <functional>
#include <optional>
#include <vector>

#include "host/faults/packet_faults.hpp"
#include "host/stack/stack.hpp"
#include "net/quic/quic_types.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::host {

// Returns all known direct addresses of a peer, including one that is in use but was never announced.
std::vector<base::SocketAddr> paths_to(const stack::Stack& stack, const base::EndpointId& peer, base::TimePoint now);

class FaultyNetwork {
public:
    // Interval for refreshing the known addresses of peers.
    static constexpr base::Duration kLookEvery = std::chrono::milliseconds(5);

    // Surviving datagrams go to `received` (the stack) or `sent` (the sockets). All references outlive this.
    FaultyNetwork(io::Runtime& runtime, stack::Stack& stack, PacketFaultCounters& counters,
                  PacketFaults::ReceiveSink received, PacketFaults::SendSink sent);
    FaultyNetwork(const FaultyNetwork&) = delete;
    FaultyNetwork& operator=(const FaultyNetwork&) = delete;

    void add(PacketFaults::Id id, const PacketRule& rule);
    void remove(PacketFaults::Id id);
    [[nodiscard]] bool has_rules() const { return faults_.has_rules(); }

    void receive(const quic::ReceivedDatagram& batch);
    void send(const quic::Transmit& batch);

private:
    void look();
    void release();
    void arm();
    [[nodiscard]] const base::EndpointId* relayed(const base::SocketAddr& addr) const;

    io::Runtime& runtime_;
    stack::Stack& stack_;
    PacketFaults faults_;
    PacketFaults::ReceiveSink received_;
    PacketFaults::SendSink sent_;
    base::TimePoint looked_at_{};
    io::Task timer_;
    base::TimePoint timer_when_{};
};

}  // namespace grapevine::host

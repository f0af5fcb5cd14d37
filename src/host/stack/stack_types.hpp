#pragma once

// The types of Stack's interface: its configuration, events and views.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/node/node_types.hpp"
#include "kernel/transport/swarm_pacing.hpp"
#include "kernel/wire/digest.hpp"
#include "net/quic/quic_types.hpp"
#include "net/wire/addr.hpp"
#include "services/admission/admission_events.hpp"
#include "services/common/setting.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_events.hpp"
#include "services/fabric/lookup/lookup_events.hpp"
#include "services/fabric/watch/watch_types.hpp"
#include "services/topics/topic_types.hpp"
#include "telemetry/leak_limits.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::stack {

using node::DirectoryChanged;
using node::DirectoryRow;
using node::EntryChange;
using node::KnownPeers;
using node::MeshConfig;
using node::MeshNeighborChanged;
using node::NamedCounter;
using node::NeighborChange;
using node::PingDone;
using node::RequestId;
using node::SeedRetry;
using node::SuspicionChanged;
using node::SuspicionStep;
using node::SwarmNeighborChanged;
using node::SwarmReceived;
using services::AdmissionEvent;
using services::AdmissionNews;
using services::AuthoritiesChanged;
using services::ByteStreamEvent;
using services::ByteStreamRef;
using services::DeliveryReport;
using services::FabricReport;
using services::StreamBytes;
using services::StreamEnding;
using services::StreamOver;
using services::StreamRoom;
using services::StreamSide;
using services::TicketReplaced;
using services::WatchedChanged;
using services::WatchLied;
using services::WatchReport;
using services::WatchSource;
using services::WatchSourceChanged;
using transport::SwarmFlow;
using transport::SwarmPeerBehind;
using transport::SwarmPeerMissed;
using transport::SwarmRoom;
// LimitExceeded: objects of some kind exceed their leak limit in number or age. LimitKept: they are within it again.
using telemetry::LimitExceeded;
using telemetry::LimitKept;

using EventReport = services::topics::Report;

struct Config {
    quic::Config quic;                        // `alpns` holds the application's own; the stack adds gossip and mesh.
    std::optional<MeshConfig> mesh;           // Absent: a plain endpoint (gossip on swarms of its own, streams).
    bool gossip = true;                       // Serve /iroh-gossip/1.
    telemetry::Recorder* recorder = nullptr;  // Outlives the stack; null: nothing is recorded.
    services::topics::Config topics{};        // For a mesh node. Must have passed topics::check().
    services::SettingValues settings{};       // Settings for modules. See check_module_settings().
};

struct Left {};  // The graceful leave is complete.

// Connections and streams of the application's own ALPNs, as the QUIC endpoint reports them.
using AppEvent = quic::Event;

using Event = std::variant<DirectoryChanged, SuspicionChanged, SeedRetry, PingDone, Left, SwarmNeighborChanged,
                           MeshNeighborChanged, SwarmReceived, AdmissionNews, TicketReplaced, AuthoritiesChanged,
                           LimitExceeded, LimitKept, SwarmFlow, DeliveryReport, FabricReport, EventReport, WatchReport,
                           ByteStreamEvent, AppEvent>;

// Returns the event's report of type T, or null. The result is const if the event is.
template <typename T, typename Report = DeliveryReport, typename AnyEvent>
auto* report_in(AnyEvent& event) {
    auto* report = std::get_if<Report>(&event);
    return report == nullptr ? nullptr : std::get_if<T>(report);
}

// Whether UDP gets out of this node's network, according to the latest evidence.
enum class UdpState : std::uint8_t {
    unknown,
    works,    // A peer is reached directly, or the relay has answered the last request for this node's address.
    blocked,  // No direct peer, and no answer from the relay. The block may be on the relay's side.
};

// One gossip neighbour.
struct NeighborRow {
    base::EndpointId id;
    std::string name;
    base::SocketAddr remote;
    std::string remote_text;  // `remote` for display: an address, or a relay's URL.
    base::Duration rtt{};
    base::Duration silence{};  // Since the last authenticated packet.
    bool eager = false;
    quic::Origin origin = quic::Origin::outgoing;
};

}  // namespace grapevine::stack

#pragma once

/// The settings of a Node.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "grapevine/endpoint.hpp"
#include "grapevine/events.hpp"

namespace grapevine {

/// TCP and Unix connections of unchanged programs, carried through the mesh (docs/concepts/forwarding.md). An address
/// is "PORT" (at 127.0.0.1), "HOST:PORT" or "/PATH". Each connection takes one file descriptor, and the library does
/// not raise the limit of its process.
struct ForwardingOptions {
    std::vector<std::string> expose{};  ///< "pg=127.0.0.1:5432": offers the service `pg`, with this backend.
    /// "pg=mesh1.app": allows a host name, an id, a "mesh.type" or a "mesh" to use the service. All others are denied.
    std::vector<std::string> allow{};
    /// "pg": sends the caller's identity to the backend (PROXY protocol v2).
    std::vector<std::string> proxy_protocol{};
    std::vector<std::string> forward{};  ///< "15432=mesh1.db/pg": listens there, and connects clients to the service.
    /// "1080": listens there as a SOCKS5 and HTTP proxy, which leads to "SERVICE.NAME.MESH.internal".
    std::vector<std::string> proxy{};
};

struct NodeOptions {
    /// Both are [a-z0-9][a-z0-9-]{0,62}, and a `token` gives both. With no type, token, data directory, seeds or
    /// tickets, the node is a leaf of this host's node, with its rights (docs/concepts/leaves.md); `mesh` chooses among
    /// several. Node::start() waits for that node's answer, and fails with not_found if none runs.
    std::string mesh{}, type{};
    /// Tickets, "<64 hex>@<ip:port>", "<64 hex>@<host:port>", or only "<64 hex>" if there is a way to find it, such as
    /// `mdns`. Tried for ever.
    std::vector<std::string> seeds{};
    /// The meshes of one fabric know each other through their gateways (nodes of type "gateway").
    /// [a-z0-9][a-z0-9-]{0,62}
    std::string fabric{"default"};
    std::vector<std::string>
        fabric_seeds{};               ///< Gateways of any mesh of the fabric, as `seeds`; only gateways use them.
    std::vector<std::string> bind{};  ///< As EndpointOptions::bind.
    /// Addresses to advertise instead of this machine's: "<ip:port>", or "<ip>" to use the bound port. Useful with port
    /// forwarding, or to choose among many addresses. One entry may be a DNS name, "<host>" or "<host:port>". It is
    /// announced beside the addresses, and members of a closed mesh find an issuer by it after that has moved.
    std::vector<std::string> advertise{};
    /// Relay URLs ("https://relay.example/"). The node stays connected to the nearest, so that peers without a direct
    /// path can reach it. If empty, the node picks a relay that the mesh uses, if any.
    std::vector<std::string> relays{};
    std::filesystem::path relay_ca{};  ///< As EndpointOptions::relay_ca.
    /// Runs a relay for other nodes, on the TCP port with the same number. Use it on a node that everybody can reach.
    /// Each client takes one file descriptor, and the library does not raise the limit of its process.
    bool serve_relay = false;
    /// Holds the identity, control socket and lock, and the ports and peers needed to rejoin after a restart. Created
    /// with mode 0700. If empty, nothing is persisted.
    std::filesystem::path data_dir{};
    /// Finds nodes of the mesh on the local network by multicast DNS, and lets them and iroh endpoints find this one
    /// (docs/reference/finding.md).
    bool mdns = false;
    /// The DNS domain in which to look up seeds that are given only by id, such as "dns.iroh.link".
    std::string dns_origin{};
    /// A pkarr server where this node publishes its addresses, and finds seeds that are only an id:
    /// "https://dns.iroh.link/pkarr".
    std::string pkarr{};
    /// Nodes of the BitTorrent DHT ("<host:port>"), where this node publishes its addresses, and finds seeds that are
    /// only an id.
    std::vector<std::string> dht_bootstrap{};
    std::vector<std::string> alpns{};  ///< Own protocols served besides the mesh's.
    /// Closes the mesh: the public id of its authority (64 hex characters). Everybody in it needs a ticket.
    std::string authority{};
    /// During a rotation of the mesh's authority: the public id of the other authority, whose tickets are accepted too.
    std::string second_authority{};
    /// Admission tickets, as printed by `grapevine mesh admit`: one for this node's mesh (required if it is closed),
    /// and those for other meshes that it visits.
    std::vector<std::string> tickets{};
    std::chrono::milliseconds gossip_interval{2000};  ///< Least time between change-driven digests.
    /// How long to keep a member that is unreachable but not accused, e.g. behind a partition. A member that stops
    /// answering is dropped sooner: see `probe_interval`.
    std::chrono::milliseconds staleness{30000};
    std::uint32_t cpu_budget_millicores = 0;  ///< Stated in the digest; 0 states none.
    std::uint32_t memory_budget_kib = 0;
    /// For tests: an offset added to the wall clock, visible in telemetry and digests. The only behaviour it affects is
    /// ticket expiry.
    std::chrono::milliseconds clock_offset{0};
    /// For tests: programs of the same user may inject faults into this node through its control socket, such as lost
    /// packets, a wrong clock or a full disk (docs/reference/control-socket.md).
    bool allow_faults = false;
    /// How often a quiet neighbour is probed: 1 to 15 s, and at most a third of `staleness`. An idle node's cost falls
    /// in proportion.
    ///
    /// A member that stops answering is dropped by all within 1.5 intervals + M * (3.5 s + 2 lag), plus the time that
    /// gossip takes. `lag` is how late the nodes' timers run, and M = min(8, 1 + lag / 50 ms). So with the default and
    /// without overload that is 5 s. This holds if one of its neighbours survives and still hears others, and round
    /// trips take less than 160 ms. docs/concepts/failure-detection.md has the other cases.
    ///
    /// Swarms look for spare peers every 60 intervals, the mesh every 600. A connection on which nothing is heard ends
    /// after 30 intervals, or after the peer's timeout if that is shorter.
    std::chrono::milliseconds probe_interval{1000};
    /// The `alpns` and gossip swarms (64 lower-case hex characters) that stay open to everybody in a closed mesh. Other
    /// swarms are for members only. Other protocols are for members, and for visitors that have sent a message within
    /// the last ten seconds.
    std::vector<std::string> open{};
    /// How long an open stream waits for an unresponsive peer, even one declared dead: 0 to 24 h. The shorter setting
    /// of the two ends applies.
    std::chrono::milliseconds stream_outage{60000};
    /// Memory limit for unread and unacknowledged data across all streams, in MiB; at least 1. Windows shrink as it
    /// fills (docs/concepts/delivery.md).
    std::uint32_t stream_memory_mib = 512;
    /// Speak the protocol of n0's dumbpipe, too, also in a closed mesh. Rules of `forwarding` may then allow
    /// "dumbpipe:ID", and forward to the ticket of a dumbpipe (docs/concepts/forwarding.md). It counts as one of
    /// `alpns`.
    bool dumbpipe = false;
    ForwardingOptions forwarding{};
    /// How long forwarded connections may go on after shutdown() was called: 0 to 1 h.
    std::chrono::milliseconds drain{5000};
    /// Lets the users in the group of `data_dir` use the control socket, with all the rights of its owner.
    bool group_access = false;
    /// Makes the node a leaf, for metered links and large fleets. It does not gossip, and keeps one connection to one
    /// full member, its parent. directory() then lists only the hubs. Tokens of `grapevine invite --leaf` imply it.
    /// A leaf cannot be a gateway, keep the events of others, or serve a relay. If absent, a node with a `token` and no
    /// `data_dir` is a leaf, unless it does one of these.
    std::optional<bool> leaf{};
    /// How long a leaf's connection may be silent: 1 s to 1 h, and less than its NAT remembers an idle mapping. A
    /// parent notices a dead leaf 20 s after that, and a leaf a dead parent after 10 s. WireGuard advises 25 s.
    std::chrono::milliseconds keep_alive{25'000};
    /// How many leaves may attach to this node, at most 16384. If absent, that many, or 256 in an open mesh.
    std::optional<std::uint32_t> max_leaves{};
    /// The ids of nodes that may run this node's operations from afar, besides those whose tickets allow it
    /// (docs/guides/remote.md). Observers may read its status, logs and telemetry; managers may also make changes.
    std::vector<std::string> observers{}, managers{};
    /// Lets nodes that may manage this one change what it exposes and forwards, and so reach into its host's network.
    bool remote_rules = false;
    EventLogOptions events{};
    /// Joins a closed mesh, as `grapevine invite` prints it (docs/concepts/closed-meshes.md). It gives mesh, type,
    /// authority and a seed. Unless the node of `data_dir` has used this token already, Node::start() waits for the
    /// issuer's answer, and no other node on its loop runs meanwhile. Without `data_dir`, each start uses the token
    /// again. It is a secret, and is never logged.
    ///
    /// Errors of Node::start(): invalid (cut short, mistyped, or for another mesh or type), denied (used up, expired or
    /// withdrawn), failed (no answer), busy (another node uses `data_dir`).
    std::string token{};
    std::chrono::milliseconds join_timeout{30000};
    /// The settings of services that were added to this build (HACKING.md), by key, as in the configuration file.
    std::map<std::string, std::vector<std::string>, std::less<>> service_settings{};
};

}  // namespace grapevine

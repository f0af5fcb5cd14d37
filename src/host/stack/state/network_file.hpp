#pragma once

// The file `network` of a data directory holds the node's ports and known peers. With it, a node rejoins its mesh after
// a reboot even without seeds.
//
//   grapevine network 1              the version of the format
//   node <id>                        the owner of the file
//   mesh <name>                      the mesh of the members
//   fabric <name>                    the fabric of the gateways
//   listen <address>                 a socket, such as 0.0.0.0:41893
//   machine <ip>                     an address that the machine had
//   member <unix seconds> <ticket>   a member: when it was last known alive, and its addresses
//   gateway <unix seconds> <ticket>  the same for a gateway of another mesh
//   end
//
// Lines with other keywords are ignored, so that later versions can add some. The content is neither secret nor
// trusted: a peer still proves its key and its admission.
//
// A file is refused whole if it exceeds kNetworkFileMax bytes or the limit of a keyword.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/stack_types.hpp"
#include "host/stack/state/files.hpp"

namespace grapevine::stack {

inline constexpr FileName kNetworkFile{"network file", "network"};
inline constexpr std::size_t kNetworkFileMax = 256U * 1024U;
inline constexpr std::size_t kListenedMax = 8;   // Limit on saved listening addresses: one for each socket of a host.
inline constexpr std::size_t kMachineMax = 128;  // Limit on saved addresses of this machine; the rest are omitted.

struct NetworkState {
    base::EndpointId node;
    std::string mesh;
    std::string fabric;
    std::vector<base::SocketAddr> listened;
    KnownPeers known;
    std::string damage{};  // Why the node has started without its file. Not saved.
    friend bool operator==(const NetworkState&, const NetworkState&) = default;
};

// `now` is the wall clock, for converting between ages and dates. A date in the future counts as now.
std::string encode(const NetworkState& state, base::WallTime now);
// Errors begin with `subject`.
base::Result<NetworkState> decode_network_state(std::string_view subject, std::string_view text, base::WallTime now);

// Fails with not_found if the file is missing. Also fails if it is unreadable, too long, or damaged.
base::Result<NetworkState> read_network_file(const Files& files, base::WallTime now);
// Writes atomically but does not sync, so after a power cut the file may be old or damaged.
base::Status write_network_file(Files& files, const NetworkState& state, base::WallTime now);

}  // namespace grapevine::stack

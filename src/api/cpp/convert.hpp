#pragma once

// Conversions between the public types and the internal ones.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <grapevine/endpoint.hpp>
#include <grapevine/result.hpp>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "net/wire/addr.hpp"
#include "net/wire/peer_text.hpp"
#include "platform/net/host_resolver.hpp"

namespace grapevine::host {
struct HostConfig;
}

namespace grapevine {

// A seed: any form that wire::parse_peer accepts, "<64 hex>@<host:port>", or a bare id that discovery must resolve.
struct SeedText {
    wire::EndpointAddr addr;
    std::string host{};  // Empty unless it was given by name.
    std::uint16_t port = 0;
};
base::Result<SeedText> parse_seed(std::string_view text);
// "<host>:<port>", where the host is a name or an IPv4 address.
base::Result<io::HostPort> parse_host_port(std::string_view text);
// Parses an entry of NodeOptions::advertise. In the result, port 0 stands for the bound port. Fails if the text is not
// an address, or is one at which no node can be reached.
base::Result<base::SocketAddr> parse_advertised(std::string_view text);
// Applies the relay options of a node or endpoint. Errors name the URL or the file.
base::Status set_relays(host::HostConfig& config, const std::vector<std::string>& urls, const std::string& ca_file);

// Parses each text with `parse`, stopping at the first error.
template <typename Value>
base::Result<std::vector<Value>> parse_all(const std::vector<std::string>& texts,
                                           base::Result<Value> (*parse)(std::string_view)) {
    std::vector<Value> all;
    for (const std::string& text : texts) {
        auto one = parse(text);
        if (!one) return tl::unexpected(one.error());
        all.push_back(std::move(*one));
    }
    return all;
}

}  // namespace grapevine

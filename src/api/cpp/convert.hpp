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
#include "platform/net/host_resolver.hpp"

namespace grapevine::io {
struct HostConfig;
}

namespace grapevine {

Error lift(const base::Error& error);

template <typename T>
Result<T> lift(base::Result<T>&& result) {
    if (!result) return tl::unexpected(lift(result.error()));
    if constexpr (std::is_void_v<T>)
        return {};
    else
        return std::move(*result);
}

// A ticket ("endpoint..."), or "<64 hex>@<ip:port>", with at least one direct address.
base::Result<wire::EndpointAddr> parse_peer(std::string_view text);
// A seed: any form that parse_peer accepts, "<64 hex>@<host:port>", or a bare id that discovery must resolve.
struct SeedText {
    wire::EndpointAddr addr;
    std::string host{};  // Empty unless it was given by name.
    std::uint16_t port = 0;
};
base::Result<SeedText> parse_seed(std::string_view text);
// "<host>:<port>", where the host is a name or an IPv4 address.
base::Result<io::HostPort> parse_host_port(std::string_view text);
// A ticket with an address that can be dialled; the error says what it has instead (a relay, or an id alone).
base::Result<wire::EndpointAddr> parse_dialable_ticket(std::string_view text);
// An address to listen at.
base::Result<base::SocketAddr> parse_bind(std::string_view text);
// NodeOptions::advertise: port 0 stands for the bound port. Errors: no address, or one at which nobody can be reached.
base::Result<base::SocketAddr> parse_advertised(std::string_view text);
// Applies the relay options of a node or endpoint. Errors name the URL or the file.
base::Status set_relays(io::HostConfig& config, const std::vector<std::string>& urls, const std::string& ca_file);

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

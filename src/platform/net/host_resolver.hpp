#pragma once

// Resolves a host name to addresses or TXT records on the event loop, without a thread.
//
// Rules
//  1. An IP address needs no query, and neither does "localhost" (RFC 6761, section 6.3: 127.0.0.1, then ::1).
//  2. c-ares resolves all other names: the hosts file first, then A and AAAA at the system's name servers. Both
//     are read for each lookup, because machines move between networks. Nothing stays open between lookups.
//  3. A lookup ends by its deadline, with addresses or an error that names the host.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::io {

struct HostPort {
    std::string host;  // Name or address.
    std::uint16_t port = 0;
    friend bool operator==(const HostPort&, const HostPort&) = default;
};

struct ResolverOptions {
    std::string servers;  // "127.0.0.1:5353,..."; empty: the system's.
};

class Resolver {
public:
    static constexpr std::size_t kAddressesMax = 8;  // Of one name; more are ignored.
    static constexpr std::size_t kHostBytesMax = 255;
    static constexpr base::Duration kTryTimeout = std::chrono::seconds(2);  // Of a query to one server.
    static constexpr int kTries = 3;

    using Done = std::function<void(base::Result<std::vector<base::SocketAddr>>)>;
    using DoneText = std::function<void(base::Result<base::Bytes>)>;

    explicit Resolver(Runtime& runtime, ResolverOptions options = {});
    // Cancels any pending lookup without calling `done`.
    ~Resolver();
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    // One lookup at a time: a new one replaces the old. `done` is called in a later turn, with at least one address.
    void lookup(const std::string& host, std::uint16_t port, base::TimePoint deadline, Done done);
    // Looks up TXT records, and gives the raw DNS response (net/wire/dns.hpp). Only name servers are asked.
    void lookup_txt(const std::string& name, base::TimePoint deadline, DoneText done);
    void cancel();

private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::io

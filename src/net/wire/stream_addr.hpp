#pragma once

// The address of a TCP or Unix stream socket, as users write it.

#include <cstdint>
#include <string>
#include <string_view>
#include "base/result.hpp"

namespace grapevine::wire {

struct StreamAddr {
    std::string host;  // An IP address or a name. If `port` is 0, the absolute path of a Unix socket.
    std::uint16_t port = 0;

    // "5432" for 127.0.0.1, "HOST:PORT", "[IP6]:PORT", or "/PATH".
    static base::Result<StreamAddr> parse(std::string_view text);
    [[nodiscard]] bool is_unix() const { return port == 0; }
    [[nodiscard]] std::string text() const;
    friend auto operator<=>(const StreamAddr&, const StreamAddr&) = default;
};

}  // namespace grapevine::wire

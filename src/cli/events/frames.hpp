#pragma once

// What `pub` and `sub` send to a node after their request (host/events/event_clients.hpp).

#include <string>
#include <string_view>

namespace grapevine::apps {

// `bytes` must not exceed the maximum event size.
inline void append_client_frame(std::string& out, std::string_view bytes) {
    for (const unsigned shift : {24U, 16U, 8U, 0U})
        out.push_back(static_cast<char>(bytes.size() >> shift));
    out.append(bytes);
}

}  // namespace grapevine::apps

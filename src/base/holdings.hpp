#pragma once

// Chooses which buffer to drop when peers together hold too much memory (strangers.hpp). It picks the network that
// holds the most, then its largest host, then that host's largest buffer. So an attacker's many small buffers cannot
// displace another peer's large one.

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>
#include <vector>

#include "base/strangers.hpp"

namespace grapevine::base {

template <typename Key>
class Holdings {
public:
    void add(const Key& key, const SocketAddr& source, std::size_t bytes) {
        const Holding& added = all_.emplace_back(Holding{key, network_of(source), host_of(source), bytes});
        networks_[added.network] += bytes;
        hosts_[added.host] += bytes;
        bytes_ += bytes;
    }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    // Removes and returns the key to drop next. Requires at least one entry. Takes linear time.
    Key take_next_to_go() {
        const auto next = std::ranges::max_element(all_, {}, [this](const Holding& one) {
            return std::tuple(networks_.at(one.network), hosts_.at(one.host), one.bytes);
        });
        const Holding gone = *next;
        all_.erase(next);
        networks_[gone.network] -= gone.bytes;
        hosts_[gone.host] -= gone.bytes;
        bytes_ -= gone.bytes;
        return gone.key;
    }

private:
    struct Holding {
        Key key;
        SocketAddr network, host;
        std::size_t bytes = 0;
    };
    std::vector<Holding> all_;
    std::map<SocketAddr, std::size_t> networks_, hosts_;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::base

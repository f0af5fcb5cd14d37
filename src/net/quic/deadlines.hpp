#pragma once

// The deadlines of all connections in one ordered structure: the earliest is O(1), a change O(log n).

#include <optional>
#include <set>
#include <utility>

#include "base/time.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::quic {

// A connection's deadline. The caller stores it and passes it back, which saves a lookup on each change.
using Armed = std::optional<base::TimePoint>;

class Deadlines {
public:
    void set(ConnectionRef connection, Armed& armed, Armed next) {
        if (armed == next) return;
        if (armed && next) {  // The per-packet case: reuse the tree node to avoid an allocation.
            auto node = order_.extract({*armed, connection});
            node.value().first = *next;
            order_.insert(std::move(node));
        } else if (armed) {
            order_.erase({*armed, connection});
        } else {
            order_.emplace(*next, connection);
        }
        armed = next;
    }
    [[nodiscard]] Armed next() const { return order_.empty() ? Armed{} : order_.begin()->first; }
    // The connection that is due first, if it is due by `now`.
    [[nodiscard]] std::optional<ConnectionRef> due(base::TimePoint now) const {
        if (order_.empty() || order_.begin()->first > now) return std::nullopt;
        return order_.begin()->second;
    }

private:
    std::set<std::pair<base::TimePoint, ConnectionRef>> order_;
};

}  // namespace grapevine::quic

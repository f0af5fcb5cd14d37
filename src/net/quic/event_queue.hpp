#pragma once

// The events that wait for poll_event(), in order.
//
// Consecutive data of one stream is merged into a StreamData of up to kDataEventBytes, so a bulk transfer causes one
// event per batch instead of one per packet. At Limits::events_max the endpoint drops incoming datagrams, which QUIC
// retransmits. A connection's own events, such as Closed, are always queued.

#include <cstddef>
#include <deque>
#include <optional>

#include "base/bytes.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kDataEventBytes = 65536;

class EventQueue {
public:
    explicit EventQueue(std::size_t limit) : limit_(limit) {}

    void push(Event event) { events_.push_back(std::move(event)); }
    void push_data(ConnectionRef connection, StreamRef stream, base::ByteView data, bool fin);
    [[nodiscard]] std::optional<Event> pop();
    [[nodiscard]] bool full() const { return events_.size() >= limit_; }
    [[nodiscard]] std::size_t size() const { return events_.size(); }

private:
    std::size_t limit_;
    std::deque<Event> events_;
};

}  // namespace grapevine::quic

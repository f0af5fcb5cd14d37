#pragma once

// The streams of the engine, as frames. A link to this node itself is a pair of links that are joined in memory, so a
// local subscriber reads as a remote one does.
//
// Frames are gathered, and written by flush(). A peer may send more only when its frames have been taken by next().

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "services/topics/port.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::services::topics {

// Senders should pause while a link has more than this many unwritten bytes.
inline constexpr std::size_t kLinkBufferBytes = 64U << 10U;

// Limit on batch bytes buffered across all links. Above it no more batches are sent, and links that have made no
// progress for kStuckAfter are closed. Their readers lose no events.
inline constexpr std::size_t kLinksBufferedMax = 32U << 20U;
inline constexpr base::Duration kStuckAfter = std::chrono::seconds(1);

class LinkOwner {
public:
    // Called when next() has frames, or has_room() becomes true again.
    virtual void on_ready(LinkId link) = 0;
    // Not called after Links::close().
    virtual void on_closed(LinkId link, const LinkEnd& end) = 0;

protected:
    ~LinkOwner() = default;
};

class Acceptor : public LinkOwner {
public:
    // Returns false to refuse the link.
    [[nodiscard]] virtual bool on_incoming(LinkId link, const base::EndpointId& peer) = 0;

protected:
    ~Acceptor() = default;
};

class Links {
public:
    // `port` and `acceptor` must outlive this object. `acceptor` receives the links that peers open.
    Links(Port& port, const base::EndpointId& self, Acceptor& acceptor)
        : port_(port), self_(self), acceptor_(acceptor) {}

    // Opens a link to the peer. Frames may be sent on it immediately.
    LinkId dial(const base::EndpointId& peer, const wire::Patterns& wanted, wire::LogFrameReader::Batches batches,
                LinkOwner& owner);
    void close(LinkId id);
    void hand_to(LinkId id, LinkOwner& owner) { links_.at(id).owner = &owner; }
    // The next five methods require a link that is not closed.
    void send(LinkId id, const wire::LogFrame& frame);
    void send_batch(LinkId id, std::uint64_t read, base::ByteView batch);
    base::Result<std::optional<wire::LogFrame>> next(LinkId id);
    [[nodiscard]] bool has_room(LinkId id) const;
    [[nodiscard]] base::TimePoint opened_at(LinkId id) const { return links_.at(id).opened_at; }

    [[nodiscard]] std::size_t buffered() const { return buffered_; }
    // Closes stalled links and notifies their owners.
    void close_stuck();

    std::optional<LinkId> accept(const base::EndpointId& peer);
    void on_opened(LinkId id);
    void on_data(LinkId id, base::ByteView data);
    void on_writable(LinkId id);
    void on_closed(LinkId id, const LinkEnd& end);

    [[nodiscard]] bool has_work() const { return !unflushed_.empty() || !orphans_.empty(); }
    void flush();
    [[nodiscard]] std::size_t size() const { return links_.size(); }

private:
    struct Link {
        LinkOwner* owner = nullptr;
        wire::LogFrameReader in;
        bool is_open = false;
        bool is_local = false;
        std::optional<LinkId> other_end{};  // Set once a local link is open.
        base::TimePoint opened_at{};
        std::size_t unconsumed = 0;
        base::Bytes out{};
        std::size_t written = 0;   // Bytes of `out` already written.
        std::size_t buffered = 0;  // Batches in `out`.
        base::TimePoint moved_at{};
    };

    void flush(LinkId id);
    void abort(LinkId id, const LinkEnd& end);
    bool join(LinkId id);

    Port& port_;
    base::EndpointId self_;
    Acceptor& acceptor_;
    std::map<LinkId, Link> links_;
    std::set<LinkId> unflushed_;
    std::deque<LinkId> orphans_;  // Local links whose other end was closed.
    std::size_t buffered_ = 0;
    std::uint64_t last_ = 0;
};

}  // namespace grapevine::services::topics

#pragma once

/// Byte streams between nodes, opened by name. They are ordered, reliable and bidirectional, and have back-pressure.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "grapevine/result.hpp"

namespace grapevine {

class MeshPart;

/// A cheap, copyable handle to an open stream. After the stream has ended, calls fail or do nothing. Use it only on the
/// loop's thread (loop.hpp).
class ByteStream {
public:
    /// Writes as much as fits in the send buffer (initially 80 KiB) and returns the byte count. on_room follows a short
    /// write. Fails if the stream is closed, finish() was called, or the peer accepts no more data.
    Result<std::size_t> write(std::span<const std::uint8_t> data);
    /// Nothing more will be written; the other direction goes on.
    Status finish();
    /// Applies flow control to the peer until resume(). Up to one window may still arrive (64 KiB, or up to 16 MiB on a
    /// fast, long path). A listener that cannot keep up with on_data must pause; nothing else limits incoming data.
    void pause();
    void resume();
    /// Aborts both directions and sends `code` to the peer. Undelivered data may be lost.
    void reset(std::uint32_t code);

    friend bool operator==(const ByteStream& a, const ByteStream& b) {
        return a.number_ == b.number_ && a.origin_ == b.origin_;
    }

private:
    friend class MeshPart;
    enum class Origin : std::uint8_t { ours, theirs };
    ByteStream(std::weak_ptr<MeshPart*> owner, Origin origin, std::uint64_t number)
        : owner_(std::move(owner)), origin_(origin), number_(number) {}

    std::weak_ptr<MeshPart*> owner_;
    Origin origin_;
    std::uint64_t number_;
};

/// How a stream ended.
struct StreamEnd {
    enum class Cause {
        finished,    ///< Both sides have finished, and everything has arrived.
        reset,       ///< By the peer, with its code.
        reset_here,  ///< By reset() of this side.
        lost,        ///< The peer has restarted, was silent for too long, or gave up before the stream was taken.
        leaving      ///< Either node has left the mesh.
    };
    Cause cause = Cause::finished;
    std::uint32_t code = 0;
};

/// Callbacks for one stream. Override those you need. The node destroys the listener after on_end returns, or if the
/// stream never opens.
class StreamListener {
public:
    virtual ~StreamListener() = default;
    virtual void on_open(ByteStream);  ///< Called first.
    /// Consumed when this returns, unless the stream is paused. `fin`: the peer has finished.
    virtual void on_data(ByteStream, std::span<const std::uint8_t> data, bool fin);
    virtual void on_room(ByteStream);                   ///< After write() took less than given.
    virtual void on_end(ByteStream, const StreamEnd&);  ///< Called last, once.
};

/// The sender of a message or stream. `from_id` is always authenticated; these fields only if `is_vouched`.
struct Caller {
    std::string name;  ///< "mesh1.app.239dc9"
    std::string mesh;  ///< This and the type are empty if the caller's connection has ended since.
    std::string type;
    /// True if the receiver's mesh is closed and it, or a mesh that it has peered with, admitted the caller as a member
    /// of this type. Otherwise the fields above are unverified claims.
    bool is_vouched = false;
};

/// A stream that somebody wants to open.
struct IncomingStream {
    std::string from_id;
    std::string name;  ///< As it was addressed.
    std::chrono::nanoseconds time_left{0};
    Caller caller{};
};
/// Returns a listener to accept the stream, or null to refuse it. If it throws, the stream fails.
using StreamHandler = std::function<std::unique_ptr<StreamListener>(const IncomingStream&)>;
/// Returns a handler that echoes each stream, for testing.
StreamHandler echo_streams();

}  // namespace grapevine

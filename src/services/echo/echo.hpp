#pragma once

// Sends bytes to a peer, which writes them back. Each echo has a stream of its own. The opener writes the tag and the
// bytes, and the other side writes back all that it reads.

#include <functional>
#include <list>
#include <map>

#include "kernel/transport/streams.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services {

class Echo final : public transport::StreamService {
public:
    static constexpr std::uint8_t kTag = transport::kFirstServiceTag;
    static constexpr std::size_t kBytesMax = 64U * 1024U;
    static constexpr std::size_t kServedMax = 128;  // Limit on all peers' streams (8 MiB at most). A guess.
    static constexpr base::Duration kTimeout = std::chrono::seconds(5);
    using Done = std::function<void(base::Result<base::Bytes>)>;

    Echo(const node::Context& context, transport::StreamTable& table, base::Duration timeout = kTimeout);

    // Calls `done` once, perhaps before it returns. `done` may call send(). A node answers itself without a stream.
    // Errors: too many bytes, the peer is unreachable, the stream is reset, it times out, or this node leaves.
    void send(const base::EndpointId& peer, base::Bytes bytes, Done done, base::TimePoint now);

private:
    using StreamId = transport::StreamId;
    struct Request {
        base::EndpointId peer;
        base::Bytes sent;  // With the tag.
        Done done;
        base::Timeout timeout;
        std::optional<StreamId> stream{};  // Absent: it waits for a session, or for the peer to allow another stream.
        base::Bytes reply{};
    };
    using Requests = std::list<Request>;
    struct Counters {
        GRAPEVINE_COUNTERS(served, refused);
    };
    struct Served {
        base::Timeout timeout;
        std::size_t bytes_left = 1 + kBytesMax;  // With the tag.
    };

    [[nodiscard]] bool takes_stream(std::uint8_t tag) const override { return tag == kTag; }
    void on_session_up(const transport::SessionUp& /*session*/) override { open_streams(); }
    void on_streams_available(quic::ConnectionRef /*connection*/) override { open_streams(); }
    void on_session_down(const transport::SessionDown& session) override;
    [[nodiscard]] bool on_incoming(StreamId id, const transport::Sender& from, std::uint8_t tag) override;
    void on_data(const quic::StreamData& event) override;
    void on_reset(const quic::StreamReset& event) override { abort({event.connection, event.stream}, "reset"); }
    void on_stopped(const quic::StreamStopped& event) override { abort({event.connection, event.stream}, "reset"); }
    void on_closed(StreamId id) override { abort(id, "peer unreachable: the session has ended"); }
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_drain() override { is_leaving_ = true; }
    [[nodiscard]] bool is_busy() const override { return !requests_.empty(); }
    void on_leave() override {
        fail_if([](const Request&) { return true; }, "this node leaves");
    }
    void add_counters(std::vector<node::NamedCounter>& out) const override {
        telemetry::append(out, "echo.", counters_);
    }

    void open_streams();
    void write(StreamId id, base::ByteView data, node::Last last);
    void abort(StreamId id, const std::string& why);
    void reset(StreamId id);
    void fail_if(const std::function<bool(Request&)>& matches, const std::string& why);
    void finish(Requests::iterator request, base::Result<base::Bytes> result);
    void report(Done done, base::Result<base::Bytes> result) {
        results_->emplace_back(std::move(done), std::move(result));
    }

    node::Kernel& kernel_;
    base::EndpointId self_;
    base::Duration timeout_;
    transport::Streams streams_;
    // Results are reported in a later step, so that `done` cannot change `requests_` during a loop over them.
    node::Outputs<std::vector<std::pair<Done, base::Result<base::Bytes>>>> results_;
    Requests requests_;
    std::map<StreamId, Served> served_;
    Counters counters_;
    bool is_leaving_ = false;
};

}  // namespace grapevine::services

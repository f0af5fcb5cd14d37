#pragma once

// Byte streams from a node to itself, which need no session. To the application they behave like those of
// byte_streams.hpp.
//
// Each direction buffers at most kLocalWindow. Beyond kByteStreamsOfPeer, a new stream is lost as soon as it is
// accepted.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/result.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "services/delivery/delivery_events.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {

inline constexpr std::size_t kLocalWindow = 64U * 1024U;

class LocalStreams {
public:
    explicit LocalStreams(telemetry::Ledger& ledger) : ledger_(ledger) {}  // `ledger` must outlive this object.

    void on_handle(const delivery::Handle& handle);  // For a message that this node sent to itself.
    void on_finished(delivery::MessageSequence message, delivery::Ending ending, DeliveryEffects& out);
    void on_answered(delivery::HandleId handle, delivery::Disposition verdict, DeliveryEffects& out);
    void on_late(delivery::HandleId handle);

    base::Result<std::size_t> write(const ByteStreamRef& stream, base::ByteView data, node::Last last,
                                    DeliveryEffects& out);
    void consume(const ByteStreamRef& stream, std::size_t bytes, DeliveryEffects& out);
    void reset(const ByteStreamRef& stream, std::uint32_t code, DeliveryEffects& out);
    [[nodiscard]] quic::SendState send_state(const ByteStreamRef& stream);
    void leave(DeliveryEffects& out);

    [[nodiscard]] bool owns(const ByteStreamRef& stream) const { return ends_.contains(stream); }
    [[nodiscard]] std::size_t live() const { return pipes_.size(); }

private:
    struct End {
        ByteStreamRef ref;
        std::size_t unconsumed = 0;  // Bytes received but not consumed.
        bool wants_room = false;
        bool finished = false;  // This end has finished writing.
    };
    struct Pipe {
        std::array<End, 2> ends;  // Ours, theirs.
        bool open = false;
        telemetry::LedgerEntry ledger_entry;
    };
    struct Place {
        Pipe* pipe = nullptr;
        End* own = nullptr;
        End* other = nullptr;
    };
    // Returns nullopt unless the stream is open.
    [[nodiscard]] std::optional<Place> find(const ByteStreamRef& stream);
    void give_up(delivery::HandleId handle);
    void forget(delivery::MessageSequence message);  // Drops the message's pipe, if it has one.
    void end(Pipe& pipe, const ByteStreamRef& first, const StreamOver& how, const StreamOver& how_other,
             DeliveryEffects& out);

    telemetry::Ledger& ledger_;
    std::map<delivery::MessageSequence, Pipe> pipes_;
    std::map<ByteStreamRef, delivery::MessageSequence> ends_;
    std::set<delivery::HandleId> handles_;  // Unanswered; as many as the inbox has open.
};

}  // namespace grapevine::services

#pragma once

// The table of the QUIC streams that each carry one large message or one byte stream, with their deadlines.
// byte_streams.hpp and payload_streams.hpp have the protocols.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "kernel/transport/held_bytes.hpp"
#include "kernel/transport/streams.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "telemetry/counters.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {

inline constexpr std::uint64_t kGivenUp = 0;  // The error code for an abandoned stream.

// Per-stream state.
struct StreamCarrier {
    base::EndpointId peer;
    wire::DeliveryFrameReader reader;
    bool fin_in = false;    // The peer has finished.
    bool answered = false;  // An outgoing stream has received its outcome.
    std::optional<base::TimePoint> due;
    telemetry::LedgerEntry ledger_entry;
};
struct StreamFaults {
    GRAPEVINE_COUNTERS(timeouts, violations, unknown_frames);
};

// `Carrier` must derive from StreamCarrier, and `Counters` from StreamFaults.
template <typename Carrier, typename Counters>
class CarrierTable {
public:
    [[nodiscard]] bool owns(quic::ConnectionRef connection, quic::StreamRef stream) const {
        return carriers_.contains({connection, stream});
    }
    [[nodiscard]] std::size_t streams() const { return carriers_.size(); }
    // Counts the frame readers' buffers. Bytes taken from them are accounted to the application or the inbox.
    void count_held(transport::HeldBytes& out) const {
        for (const auto& [key, carrier] : carriers_)
            out[key.connection] += carrier.reader.allocated_bytes();
    }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const {
        return due_.empty() ? std::nullopt : std::optional(due_.begin()->first);
    }

protected:
    using Key = transport::StreamId;
    using Carriers = std::map<Key, Carrier>;

    // Arguments passed by reference must outlive this object.
    CarrierTable(transport::Streams& streams, telemetry::Ledger& ledger) : transport_(streams), ledger_(ledger) {}
    ~CarrierTable() = default;

    Carrier& add(const Key& key, const base::EndpointId& peer) {
        Carrier& carrier = carriers_[key];
        carrier.peer = peer;
        carrier.ledger_entry = telemetry::LedgerEntry(ledger_, telemetry::Kind::byte_stream);
        return carrier;
    }
    void set_due(const Key& key, Carrier& carrier, std::optional<base::TimePoint> due) {
        if (carrier.due) due_.erase({*carrier.due, key});
        carrier.due = due;
        if (due) due_.emplace(*due, key);
    }
    base::Result<std::optional<wire::DeliveryFrame>> next_frame(Carrier& carrier) {
        auto frame = carrier.reader.next();
        counters_.unknown_frames += carrier.reader.take_unknown();
        return frame;
    }
    void abandon(const Key& key, std::uint64_t code) {
        transport_.reset(key, code);
        transport_.stop(key, code);
    }
    void violate(typename Carriers::iterator it, std::string_view rule, DeliveryEffects& out) {
        ++counters_.violations;
        out.emplace_back(DeliveryViolation{it->first.connection, std::string(rule)});
    }
    // Calls end() on each stream of a closed session, and removes the stream.
    template <typename End>
    void forget_session(quic::ConnectionRef connection, End end) {
        auto it = carriers_.lower_bound({connection, quic::StreamRef{std::numeric_limits<std::int64_t>::min()}});
        while (it != carriers_.end() && it->first.connection == connection) {
            end(it);
            it = carriers_.erase(it);
        }
    }
    // Calls end() on each timed-out stream and resets it. end() must clear the stream's deadline.
    template <typename End>
    void end_late(base::TimePoint now, End end) {
        while (!due_.empty() && due_.begin()->first <= now) {
            const auto it = carriers_.find(due_.begin()->second);
            ++counters_.timeouts;
            end(it);
            abandon(it->first, kGivenUp);
        }
    }

    transport::Streams& transport_;
    telemetry::Ledger& ledger_;
    Carriers carriers_;
    Counters counters_;
    std::set<std::pair<base::TimePoint, Key>> due_;
};

}  // namespace grapevine::services

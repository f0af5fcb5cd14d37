#pragma once

// What the carriers of delivery (delivery_streams.hpp, byte_streams.hpp, local_streams.hpp) report to carriers.hpp.

#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "net/quic/quic_types.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_events.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::services {

// A peer opened or replaced its delivery stream.
struct DeliveryOpened {
    base::EndpointId peer;
    delivery::Incarnation incarnation;
};
struct DeliveryEnded {
    base::EndpointId peer;
};
struct DeliveryCame {
    base::EndpointId peer;
    wire::DeliveryFrame frame;
};
// Makes up an outcome for a message that ended locally and gets none from the peer, so the outbox frees its window.
inline DeliveryCame outcome_of_ended(const base::EndpointId& peer, delivery::MessageSequence message) {
    return {peer, wire::Outcome{message, wire::OutcomeCode::deadline, {}, {}, {}}};
}
struct DeliveryViolation {
    quic::ConnectionRef connection;
    std::string rule;
};
// A requested payload has arrived in full.
struct PayloadCame {
    base::EndpointId peer;
    delivery::MessageSequence message;
    base::Bytes payload;
};
// Writing an outgoing payload has finished or was abandoned.
struct PayloadWritten {
    quic::ConnectionRef connection;
};
using DeliveryEffect = std::variant<DeliveryOpened, DeliveryEnded, DeliveryCame, DeliveryViolation, PayloadCame,
                                    PayloadWritten, ByteStreamEvent>;
using DeliveryEffects = std::vector<DeliveryEffect>;

}  // namespace grapevine::services

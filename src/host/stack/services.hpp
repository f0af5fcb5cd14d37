#pragma once

// Creates the services that every mesh node has, and connects them to the kernel and to each other.

#include <array>
#include <functional>

#include "host/stack/stack_types.hpp"
#include "kernel/node/node.hpp"
#include "kernel/transport/streams.hpp"
#include "services/admission/admission.hpp"
#include "services/admission/issuing.hpp"
#include "services/admission/record_exchange.hpp"
#include "services/admission/renewal.hpp"
#include "services/admission/roster_sharing.hpp"
#include "services/admission/timekeeping.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/delivery/carriers.hpp"
#include "services/delivery/delivery.hpp"
#include "services/fabric/lookup/lookup.hpp"
#include "services/fabric/watch/watch.hpp"
#include "services/leaves/parent.hpp"
#include "services/leaves/search.hpp"
#include "services/leaves/uplink.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::stack {

struct Services {
    // `report` receives the services' events for the application.
    Services(node::Node& node, transport::StreamTable& table, services::DeliverySpans& spans,
             delivery::Incarnation incarnation, const services::topics::Config& topics_config,
             const std::function<void(Event)>& report);

    services::Admission admission;
    services::leaves::Parent parent;
    services::leaves::Uplink uplink;
    services::leaves::Search search;
    services::Lookup lookup;
    services::Delivery delivery;
    services::Carriers streams;
    services::Topics topics;
    services::Watch watch;
    services::RecordExchange records;
    services::Issuing issuing;
    services::RosterSharing sharing;
    services::Timekeeping timekeeping;
    services::Renewal renewal;

    // In the order in which the node calls them.
    [[nodiscard]] std::array<node::Service*, 14> all() {
        return {&admission, &timekeeping, &records, &issuing,  &sharing, &renewal, &parent,
                &uplink,    &search,      &lookup,  &delivery, &streams, &topics,  &watch};
    }
};

}  // namespace grapevine::stack

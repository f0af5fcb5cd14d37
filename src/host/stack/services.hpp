#pragma once

// The services that every node of a mesh has, and what each is given of the kernel and of the others.

#include <functional>

#include "host/stack/stack_types.hpp"
#include "kernel/node/node.hpp"
#include "kernel/transport/streams.hpp"
#include "services/admission/admission.hpp"
#include "services/admission/issuing.hpp"
#include "services/admission/record_exchange.hpp"
#include "services/admission/renewal.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/delivery/carriers.hpp"
#include "services/delivery/delivery.hpp"
#include "services/fabric/lookup/lookup.hpp"
#include "services/fabric/watch/watch.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::stack {

struct Services {
    // `report` takes what the services have to tell the application.
    Services(node::Node& node, transport::StreamTable& table, services::DeliverySpans& spans,
             delivery::Incarnation incarnation, const services::topics::Config& topics_config,
             const std::function<void(Event)>& report);

    services::Admission admission;
    services::Lookup lookup;
    services::Delivery delivery;
    services::Carriers streams;
    services::Topics topics;
    services::Watch watch;
    services::RecordExchange records;
    services::Issuing issuing;
    services::Renewal renewal;
};

}  // namespace grapevine::stack

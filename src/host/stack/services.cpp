#include "host/stack/services.hpp"

#include <utility>
#include <variant>

namespace grapevine::stack {

namespace {

// Reports each alternative of a variant as an event of its own.
auto unpacking(const std::function<void(Event)>& report) {
    return [report](auto any) { std::visit([&](auto& one) { report(std::move(one)); }, any); };
}

}  // namespace

Services::Services(node::Node& node, transport::StreamTable& table, services::DeliverySpans& spans,
                   delivery::Incarnation incarnation, const services::topics::Config& topics_config,
                   const std::function<void(Event)>& report)
    : admission(node.context(), node.overlay(), unpacking(report)),
      parent(node.context(), table, node.attachments(), admission),
      uplink(node.context(), table, node.attachments()),
      search(node.context(), node.attachments(), admission, parent),
      lookup(node.context(), node.overlay(), admission, search, spans, report),
      delivery(node.context(), incarnation, lookup, spans, report),
      streams(node.context(), table, delivery, report),
      topics(node.context(), table, {admission, lookup, delivery, spans}, topics_config, report),
      watch(node.context(), admission, lookup, delivery, streams, unpacking(report)),
      records(node.context(), node.overlay(), admission, lookup, unpacking(report)),
      issuing(node.context(), admission, records, unpacking(report)),
      sharing(node.context(), admission, issuing),
      timekeeping(node.context(), admission, unpacking(report)),
      renewal(node.context(), node.overlay(), admission, issuing, unpacking(report)) {
    issuing.set_quiet_for([this](const base::EndpointId& leaf) { return parent.quiet_before_end(leaf); });
    for (node::Service* service : all())
        node.add(*service);
    table.add(parent);
    table.add(uplink);
    table.add(streams);
    table.add(topics);
}

}  // namespace grapevine::stack

#include "services/delivery/operations.hpp"

#include "base/encoding.hpp"
#include "services/common/node_view.hpp"
#include "services/delivery/delivery.hpp"

namespace grapevine::services {

namespace {

boost::json::object outcome_object(const NodeView& view, const delivery::Finished& finished, const std::string& name,
                                   base::Duration elapsed) {
    const std::string why_not = view.why_not_delivered(finished);
    boost::json::object answer;
    answer["name"] = name;
    answer["ending"] = delivery::name(finished.ending);
    answer["handled"] = delivery::name(finished.handled);
    answer["attempts"] = finished.attempts;
    if (!why_not.empty()) answer["why_not"] = why_not;
    if (finished.peer) {
        answer["peer"] = finished.peer->hex();
        answer["peer_name"] = view.name_of(*finished.peer);
    }
    answer["elapsed_us"] = base::json_us(elapsed);
    answer["payload_base64"] = base::base64_encode(finished.payload);
    return answer;
}

template <delivery::MessageKind kind>
void deliver(const Call& call, const Reply& reply) {
    auto payload = base::base64_decode(call.text("payload_base64"));
    if (!payload) return reply(base::invalid("request: 'payload_base64' must be base64"));
    const std::string name = call.text("name");
    const auto finished = [&view = call.use<NodeView>(), name, began = call.now(),
                           reply](const delivery::Finished& outcome) {
        reply(outcome_object(view, outcome, name, view.now() - began));
    };
    const auto id =
        call.use<Delivery>().submit({{name}, kind, std::move(*payload), delivery_options(call)}, call.now(), finished);
    if (!id) reply(tl::unexpected(delivery_error(id.error(), name)));
}

}  // namespace

std::vector<Operation> delivery_operations() {
    using enum Operation::Access;
    using P = Parameter;
    return {
        {"send", "deliver a message, and wait for its outcome", uses,
         delivery_parameters({P::text("payload_base64", "up to 60 KiB")}),
         "name, ending, why_not, handled, attempts, peer, peer_name, elapsed_us, payload_base64",
         deliver<delivery::MessageKind::send>},
        {"request", "deliver a message, and wait for the reply", uses,
         delivery_parameters({P::text("payload_base64", "up to 60 KiB")}),
         "name, ending, why_not, handled, attempts, peer, peer_name, elapsed_us, payload_base64",
         deliver<delivery::MessageKind::request>},
    };
}

std::vector<Parameter> delivery_parameters(const std::vector<Parameter>& more) {
    using P = Parameter;
    std::vector all{P::text("name", "a node (home.db.239dc9), any node of a type (home.db), or an id").required(),
                    P::integer("deadline_ms", "how long delivery may take", {1, base::in_ms(delivery::kDeadlineMax)},
                               base::in_ms(delivery::kDeadlineDefault)),
                    P::flag("ordered", "handle it after the earlier ordered messages to this name"),
                    P::flag("idempotent", "it may be handled more than once")};
    all.insert(all.end(), more.begin(), more.end());
    return all;
}

delivery::Options delivery_options(const Arguments& arguments) {
    return {arguments.milliseconds("deadline_ms"),
            arguments.flag("idempotent") ? delivery::Repetition::idempotent : delivery::Repetition::unsafe,
            arguments.flag("ordered") ? delivery::Ordering::lane : delivery::Ordering::none};
}

base::Error delivery_error(delivery::SubmitRefusal refusal, std::string_view name) {
    const std::string subject = "delivery to '" + base::printable(name) + "': ";
    switch (refusal) {
        case delivery::SubmitRefusal::full:
        case delivery::SubmitRefusal::name_full:
            return {base::ErrorCode::exhausted, subject + "too many messages are pending"};
        case delivery::SubmitRefusal::too_large:
            return {base::ErrorCode::invalid,
                    subject + "more than " + std::to_string(wire::kLargePayloadMax) + " bytes"};
        case delivery::SubmitRefusal::bad_name:
            return {base::ErrorCode::invalid, subject + "a name is 1 to " + std::to_string(wire::kTargetNameMax) +
                                                  " printable characters without a space"};
        case delivery::SubmitRefusal::leaving: return {base::ErrorCode::failed, subject + "this node is leaving"};
        case delivery::SubmitRefusal::bad_options: return {base::ErrorCode::invalid, subject + "incompatible options"};
        case delivery::SubmitRefusal::bad_deadline: break;
    }
    return {base::ErrorCode::invalid, subject + "a deadline is 1 ms to 60 s"};
}

}  // namespace grapevine::services

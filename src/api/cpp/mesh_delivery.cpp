// The public delivery API: sending messages, reporting their outcomes, and running handlers.

#include <utility>

#include "api/cpp/convert.hpp"
#include "api/cpp/mesh_part.hpp"
#include "base/encoding.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"
#include "host/stack/stack_view.hpp"
#include "kernel/wire/names.hpp"
#include "services/common/access_rules.hpp"
#include "services/common/caller.hpp"
#include "services/delivery/operations.hpp"
#include "services/forward/forwarder.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine {

namespace {

static_assert(static_cast<int>(delivery::Ending::count_) == static_cast<int>(Delivery::Ending::cancelled) + 1);

}  // namespace

std::string_view to_text(Delivery::Ending ending) {
    return delivery::name(static_cast<delivery::Ending>(ending));
}

Handler echo_handler() {
    return [](const Incoming& incoming, const Answerer& answer) {
        answer({Answer::Disposition::done, incoming.is_request ? incoming.payload : std::vector<std::uint8_t>()});
    };
}

Answer MeshPart::failure() {
    return {Answer::Disposition::failed, base::to_bytes("the handler has failed; its node's log says why")};
}

Result<std::vector<std::string>> MeshPart::access_rule(const std::string& name, const std::vector<std::string>& allow) {
    const services::Credentials& credentials = host_.stack().services()->admission;
    const std::string subject = "serve '" + base::printable(name) + "': ";
    std::vector<std::string> allowed;
    for (const std::string& who : allow) {
        auto entry = services::parse_allowed(who);
        if (!entry) return base::invalid(subject + "'" + base::printable(who) + "': " + entry.error().message);
        allowed.push_back(std::move(*entry));
    }
    services::pin_names(allowed, credentials, services::Credentials::Hosts::any);
    if (allowed.empty() && credentials.authority())
        host_.runtime().log().write(io::LogLevel::warn, "node.serve",
                                    "%sno other node may call it; name the callers that are allowed", subject.c_str());
    return allowed;
}

std::optional<Answer> MeshPart::refusal_for(const base::EndpointId& peer, std::vector<std::string>& allowed) {
    const services::Credentials& credentials = host_.stack().services()->admission;
    const bool is_for_all = allowed.empty() ? !credentials.authority() : allowed.front() == services::kAnybody;
    if ((is_for_all && !credentials.is_catching_up()) || peer == host_.stack().id()) return std::nullopt;
    const services::Caller caller = stack::caller_of(host_.stack(), peer);
    if (!caller.is_among(allowed)) services::pin_names(allowed, credentials, services::Credentials::Hosts::older);
    const std::string refusal = services::refusal_of(caller, allowed, credentials);
    if (refusal.empty()) return std::nullopt;
    return Answer{Answer::Disposition::refused, base::to_bytes(refusal)};
}

Result<MessageId> MeshPart::submit(delivery::Submission submission, DeliveryDone done,
                                   std::unique_ptr<StreamListener> listener) {
    const std::string name = submission.target.name;
    const auto id = host_.stack().services()->delivery.submit(std::move(submission), host_.now());
    host_.touch();
    if (!id) return tl::unexpected(services::delivery_error(id.error(), name));
    incarnation_ = id->incarnation;
    deliveries_.emplace(id->sequence, Submitted{std::move(done), std::move(listener)});
    return MessageId{id->incarnation.value, id->sequence.value};
}

void MeshPart::cancel(const MessageId& message) {
    const delivery::MessageSequence sequence{message.sequence};
    if (message.incarnation != incarnation_.value || !deliveries_.contains(sequence)) return;
    host_.stack().services()->delivery.cancel(sequence, host_.now());
    host_.touch();
}

void MeshPart::finish_delivery(delivery::Finished& finished) {
    auto submitted = deliveries_.extract(finished.message);
    if (submitted.empty()) return;
    Delivery outcome;
    outcome.ending = static_cast<Delivery::Ending>(finished.ending);
    outcome.handled = static_cast<Delivery::Handled>(finished.handled);
    outcome.peer_id = finished.peer ? finished.peer->hex() : std::string();
    outcome.attempts = finished.attempts;
    outcome.payload = std::move(finished.payload);
    outcome.message = {incarnation_.value, finished.message.value};
    tell("the callback of a delivery", submitted.mapped().done, outcome);
    auto& listener = submitted.mapped().listener;
    if (listener && outcome.ending == Delivery::Ending::acknowledged)
        open({stack::StreamSide::ours, finished.message.value}, std::move(listener));
}

Status MeshPart::serve(const std::string& name, Handler handler, const ServiceOptions& options) {
    if (!handler) {
        if (handlers_.erase(name) > 0) stop_serving_if_unused(name);
        return {};
    }
    if (options.concurrency == 0)
        return tl::unexpected(Error{Error::Code::invalid, "serve '" + base::printable(name) + "': none at once"});
    delivery::Service service;
    service.payload_max = options.payload_max;
    service.concurrency = options.concurrency;
    service.queue_max = options.queue_max;
    auto allowed = access_rule(name, options.allow);
    if (auto status = allowed ? serve(name, service) : tl::unexpected(allowed.error()); !status) return status;
    handlers_[name] = {std::move(handler), std::move(*allowed)};
    return {};
}

Status MeshPart::serve(const std::string& name, const delivery::Service& service) {
    if (wire::is_reserved_name(name)) {
        return tl::unexpected(Error{
            Error::Code::invalid,
            "serve '" + base::printable(name) + "': names that end in #holders, #directory or #meshes are reserved"});
    }
    if (const auto [node, offered] = wire::split_service(name);
        offered && (!node.empty() || !wire::parse_name("", *offered)))
        return tl::unexpected(Error{Error::Code::invalid, "serve '" + base::printable(name) +
                                                              "': a service is served as /NAME, of a-z, 0-9 and '-'"});
    if (name.starts_with('/') && host_.forwarder().rules().exposed.contains(name.substr(1)))
        return tl::unexpected(Error{Error::Code::busy, "serve '" + name + "': a backend is exposed by that name"});
    host_.touch();
    if (host_.stack().services()->delivery.serve(name, service, host_.now()) == base::Admitted::no)
        return tl::unexpected(Error{Error::Code::exhausted, "serve '" + base::printable(name) + "': too many names"});
    return {};
}

void MeshPart::stop_serving_if_unused(const std::string& name) {
    if (handlers_.contains(name) || stream_handlers_.contains(name)) return;
    host_.stack().services()->delivery.stop_serving(name, host_.now());
    host_.touch();
}

delivery::Answered MeshPart::answer(delivery::HandleId handle, Answer given) {
    delivery::Answer out;
    out.verdict = static_cast<delivery::Disposition>(given.verdict);
    out.payload = std::move(given.payload);
    const auto answered = host_.stack().services()->delivery.answer(handle, std::move(out), host_.now());
    host_.touch();
    return answered;
}

Caller MeshPart::caller_of(const base::EndpointId& peer) {
    const services::Caller caller = stack::caller_of(host_.stack(), peer);
    return {caller.name(), caller.mesh, caller.type, caller.is_vouched};
}

void MeshPart::handle(delivery::Handle& message) {
    const Answerer answer = [gate = gate_, self = std::weak_ptr<MeshPart*>(self_),
                             handle = message.handle](Answer given) {
        gate->run([self, handle, given = std::move(given)]() mutable {
            if (const auto part = self.lock()) (*part)->answer(handle, std::move(given));
        });
    };
    const auto handler = wire::find_handler(handlers_, message.name);
    if (handler == handlers_.end()) return answer({Answer::Disposition::refused, {}});
    if (auto refusal = refusal_for(message.from, handler->second.allowed)) return answer(std::move(*refusal));
    Incoming incoming;
    incoming.from_id = message.from.hex();
    incoming.caller = caller_of(message.from);
    incoming.name = message.name;
    incoming.is_request = message.kind == delivery::MessageKind::request;
    incoming.payload = std::move(message.payload);
    incoming.time_left = message.time_left;
    incoming.message = {message.message.incarnation.value, message.message.sequence.value};
    if (message.context.is_valid()) incoming.traceparent = message.context.traceparent();
    const Handler chosen = handler->second.handler;  // Copied, because the handler may replace itself.
    if (run_user_code(host_.runtime(), "a handler", [&] { chosen(incoming, answer); })) answer(failure());
}

}  // namespace grapevine

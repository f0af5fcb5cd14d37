#include "host/control/node_control.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "host/control/fabric_views.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/forward_view.hpp"
#include "host/control/health_view.hpp"
#include "host/control/ledger_view.hpp"
#include "host/control/member_views.hpp"
#include "host/control/network_view.hpp"
#include "host/control/node_views.hpp"
#include "host/control/why_view.hpp"
#include "host/events/event_clients.hpp"
#include "host/events/event_views.hpp"
#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::io {

namespace {

constexpr base::Duration kPingLookupMax = std::chrono::seconds(3);

}  // namespace

base::Result<std::unique_ptr<NodeControl>> NodeControl::start(Host& host, NodeRecord record, LoadRunner& loads,
                                                              std::function<void()> stop) {
    const std::filesystem::path data_dir = record.data_dir;
    std::unique_ptr<NodeControl> control(new NodeControl(host, std::move(record), loads, std::move(stop)));
    auto server = ControlServer::listen(host.runtime(), data_dir, *control, host.ledger());
    if (!server) return tl::unexpected(server.error());
    control->server_ = std::move(*server);
    return control;
}

NodeControl::NodeControl(Host& host, NodeRecord record, LoadRunner& loads, std::function<void()> stop)
    : host_(host), record_(std::move(record)), loads_(loads), stop_(std::move(stop)) {}

NodeControl::~NodeControl() = default;

void NodeControl::on_gone(ClientId client) {
    surveys_.erase(client);
    loads_.stop_load(client);
    end_faults(client);
}

void NodeControl::on_request(ClientId client, const ControlRequest& request) {
    std::visit(base::Overloaded{
                   [&](const LsRequest&) { server_->answer(client, encode_directory(host_)); },
                   [&](const StatusRequest&) {
                       server_->answer(client, encode_status(host_, record_, *server_, faults_ ? &*faults_ : nullptr));
                   },
                   [&](const HealthRequest&) { server_->answer(client, encode_health(host_)); },
                   [&](const PingRequest& wanted) { ping(client, wanted.name); },
                   [&](const WatchRequest&) { server_->start_watching(client, R"({"ok":true,"watching":true})"); },
                   [&](const LedgerRequest&) { server_->answer(client, encode_ledger(host_)); },
                   [&](const NetworkRequest&) { server_->answer(client, encode_network(host_)); },
                   [&](const LogLevelRequest& wanted) {
                       Log& log = host_.runtime().log();
                       if (wanted.filter) log.set_filter(*wanted.filter);
                       server_->answer(client, encode_log_level(log));
                   },
                   [&](const DeliverRequest& wanted) { deliver(client, wanted.submission); },
                   [&](const PubRequest& wanted) { stream_events(client, wanted); },
                   [&](const SubRequest& wanted) { stream_events(client, wanted); },
                   [&](const TopicsRequest& wanted) { survey_topics(client, wanted); },
                   [&](const PurgeRequest& wanted) { answer_later(client, answer_purge(host_, wanted)); },
                   [&](const ResolveRequest& wanted) { resolve(client, wanted); },
                   [&](const CacheRequest&) { server_->answer(client, encode_cache(host_)); },
                   [&](const WhyRequest& wanted) { server_->answer(client, encode_why(host_, wanted.name)); },
                   [&](const AdmitRequest& wanted) { admit(client, wanted); },
                   [&](const AdmissionRequest&) { server_->answer(client, encode_admission(host_)); },
                   [&](const TrustRequest& wanted) {
                       answer_admission(client,
                                        host_.stack().services()->admission.trust(wanted.authority, host_.now()));
                   },
                   [&](const DistrustRequest& wanted) { answer_admission(client, distrust(wanted)); },
                   [&](const MemberRequest& wanted) { answer_later(client, answer_member_request(host_, wanted)); },
                   [&](const ProduceRequest& wanted) { loads_.start_load(client, wanted); },
                   [&](const FaultRequest& wanted) {
                       if (!wanted.end) return begin_fault(client, wanted.spec);
                       server_->answer(client, encode_ended(end_faults(client)));
                   },
                   [&](const ForwardingRequest& wanted) { server_->answer(client, change_forwarding(host_, wanted)); },
                   [&](const ConnectionsRequest&) { server_->answer(client, encode_connections(host_)); },
                   [&](const DialRequest& wanted) { host_.forwarder().dial(wanted.name, server_->detach(client)); },
                   [&](const DialledRequest& wanted) {
                       server_->answer(client, encode_dial_state(host_.forwarder(), wanted.number));
                   },
                   [&](const StopRequest&) {
                       server_->answer(client, R"({"ok":true,"stopping":true})");
                       stop_();
                   }},
               request);
}

// A node of another mesh is looked up first.
void NodeControl::ping(ClientId client, const std::string& name) {
    const auto peer = host_.stack().node().resolve(name);
    if (peer) return ping(client, name, *peer);
    if (const auto parts = wire::split_name(name); parts && parts->mesh != record_.mesh && !parts->digits.empty()) {
        const fabric::QueryId query =
            host_.stack().services()->lookup.ask(name, host_.now() + kPingLookupMax, host_.now());
        queries_.emplace(query, PendingAnswer{client, name, host_.now(), true});
        return host_.touch();
    }
    base::Error error = peer.error();
    if (const std::string why = why_not_reached(host_, name); !why.empty()) error.message += "; " + why;
    server_->answer(client, encode_control_error(error));
}

void NodeControl::ping(ClientId client, const std::string& name, const base::EndpointId& peer) {
    pings_.emplace(host_.stack().ping(peer, host_.now()), PendingPing{client, base::printable(name)});
    host_.touch();
}

void NodeControl::ping_found(ClientId client, const std::string& name, const fabric::Outcome& outcome) {
    if (outcome.verdict == fabric::LookupStatus::found && !outcome.candidates.empty())
        return ping(client, name, outcome.candidates.front().id);
    const bool is_absent =
        outcome.verdict == fabric::LookupStatus::no_such_node || outcome.verdict == fabric::LookupStatus::unknown_mesh;
    const std::string why = "node '" + name + "': the lookup in its mesh failed: " +
                            (outcome.text.empty() ? std::string(fabric::name(outcome.verdict)) : outcome.text);
    server_->answer(client,
                    encode_control_error({is_absent ? base::ErrorCode::not_found : base::ErrorCode::failed, why}));
}

void NodeControl::finish_ping(const stack::PingDone& done) {
    const auto it = pings_.find(done.request);
    if (it == pings_.end()) return;
    server_->answer(it->second.client, encode_ping(done, it->second.name));
    pings_.erase(it);
}

void NodeControl::deliver(ClientId client, delivery::Submission submission) {
    const std::string name = submission.target.name;
    const auto id = host_.stack().services()->delivery.submit(std::move(submission), host_.now());
    if (!id) {
        server_->answer(client, encode_control_error(delivery_error(id.error(), name)));
        return;
    }
    deliveries_.emplace(id->sequence, PendingAnswer{client, name, host_.now()});
    host_.touch();
}

void NodeControl::stream_events(ClientId client, std::variant<PubRequest, SubRequest> wanted) {
    if (!event_clients_) event_clients_ = std::make_unique<EventClients>(host_);
    if (!event_clients_->is_full()) return event_clients_->add(server_->detach(client), std::move(wanted));
    server_->answer(
        client, encode_control_error({base::ErrorCode::exhausted, "256 clients publish or subscribe here already"}));
}

void NodeControl::survey_topics(ClientId client, const TopicsRequest& wanted) {
    surveys_[client] = std::make_unique<TopicSurvey>(host_, wanted, [this, client](const std::string& answer) {
        surveys_.erase(client);
        server_->answer(client, answer);
    });
}

void NodeControl::answer_admission(ClientId client, const base::Status& done) {
    answer_later(client, done ? encode_admission(host_) : encode_control_error(done.error()));
}

void NodeControl::answer_later(ClientId client, std::string line) {
    host_.touch();
    host_.runtime().defer([self = std::weak_ptr(self_), client, line = std::move(line)] {
        if (const auto control = self.lock()) (*control)->server_->answer(client, line);
    });
}

void NodeControl::admit(ClientId client, const AdmitRequest& wanted) {
    stack::Stack& stack = host_.stack();
    answer_admission(client, wanted.authority ? stack.services()->admission.set_admission(
                                                    wanted.authority, wanted.ticket.envelope, host_.now())
                                              : stack.services()->admission.take_ticket(wanted.ticket, host_.now()));
}

// Requires `force` if members still depend on this authority's tickets, since locking them out is rarely intended.
base::Status NodeControl::distrust(const DistrustRequest& wanted) {
    const std::vector<base::EndpointId> members = host_.stack().services()->admission.members_by(wanted.authority);
    const std::optional<base::EndpointId> first = host_.stack().services()->admission.authority();
    if (!members.empty() && !wanted.force && first != wanted.authority) {
        constexpr std::size_t kNamed = 5;
        std::string names;
        for (std::size_t i = 0; i < std::min(members.size(), kNamed); ++i)
            names += (i == 0 ? "" : ", ") + name_anywhere(host_, members[i]);
        return base::fail("authority: " + std::to_string(members.size()) +
                          " members show tickets of it and would be put out: " + names +
                          (members.size() > kNamed ? ", ..." : "") + "; force it, or give them others first");
    }
    return host_.stack().services()->admission.distrust(wanted.authority, host_.now());
}

void NodeControl::begin_fault(ClientId client, const FaultSpec& wanted) {
    const auto begun =
        faults_ ? faults_->begin(client.value, wanted)
                : base::Result<ActiveFault>(base::fail(
                      base::ErrorCode::denied, "fault: this node does not allow faults; start it with --allow-faults"));
    if (!begun) return server_->answer(client, encode_control_error(begun.error()));
    server_->begin_lease(client);
    server_->publish(encode_fault_event("fault_began", *begun, host_));
    server_->answer(client, encode_begun(*begun, host_));
}

std::size_t NodeControl::end_faults(ClientId client) {
    const std::vector<ActiveFault> ended = faults_ ? faults_->end(client.value) : std::vector<ActiveFault>();
    server_->end_lease(client);
    for (const ActiveFault& fault : ended)
        server_->publish(encode_fault_event("fault_ended", fault, host_));
    return ended.size();
}

void NodeControl::finish_delivery(const delivery::Finished& finished) {
    const auto it = deliveries_.find(finished.message);
    if (it == deliveries_.end()) return;
    const std::string peer = finished.peer ? name_anywhere(host_, *finished.peer) : std::string();
    server_->answer(it->second.client, encode_delivery(finished, it->second.name, peer, host_.now() - it->second.asked,
                                                       why_not_delivered(host_, finished)));
    deliveries_.erase(it);
}

void NodeControl::resolve(ClientId client, const ResolveRequest& wanted) {
    const fabric::QueryId query =
        host_.stack().services()->lookup.ask(wanted.name, host_.now() + wanted.deadline, host_.now());
    queries_.emplace(query, PendingAnswer{client, wanted.name, host_.now()});
    host_.touch();
}

void NodeControl::finish_resolution(const fabric::Done& done) {
    const auto it = queries_.find(done.query);
    if (it == queries_.end()) return;
    const PendingAnswer asked = std::move(it->second);
    queries_.erase(it);
    if (asked.is_for_ping) return ping_found(asked.client, asked.name, done.outcome);
    server_->answer(asked.client, encode_resolution(host_, done.outcome, asked.name, host_.now() - asked.asked));
}

void NodeControl::on_health(const telemetry::HealthNews& news) {
    if (server_->watchers() == 0) return;
    if (const auto line = encode_health_news(news, host_.runtime().wall_now())) server_->publish(*line);
}

void NodeControl::on_event(const stack::Event& event) {
    if (const auto* finished = stack::report_in<delivery::Finished>(event)) {
        finish_delivery(*finished);
        return;
    }
    if (const auto* done = stack::report_in<fabric::Done, stack::FabricReport>(event)) {
        finish_resolution(*done);
        return;
    }
    if (const auto* done = std::get_if<stack::PingDone>(&event)) {
        finish_ping(*done);
        return;
    }
    if (server_->watchers() == 0) return;
    if (const auto line = encode_event(host_, event)) server_->publish(*line);
}

}  // namespace grapevine::io

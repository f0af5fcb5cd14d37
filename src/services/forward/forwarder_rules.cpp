// How the rules of a forwarder change.

#include <algorithm>
#include <utility>

#include "kernel/wire/names.hpp"
#include "services/forward/forwarder.hpp"

namespace grapevine::services::forward {
namespace {

// Limits on concurrent and queued connection attempts to one backend.
constexpr delivery::Service kBackendQueue{.concurrency = 128, .queue_max = 4096, .payload_max = 0, .reply_max = 0};

ForwardRules overlaid(ForwardRules upper, ForwardRules lower) {
    upper.exposed.merge(lower.exposed);
    upper.forwards.merge(lower.forwards);
    return upper;
}

}  // namespace

base::Status Forwarder::add(ForwardRules rules) {
    return apply(configured_, overlaid(std::move(rules), added_));
}

base::Status Forwarder::remove_exposed(const std::string& service) {
    if (configured_.exposed.erase(service) + added_.exposed.erase(service) > 0) return apply(configured_, added_);
    return base::fail(base::ErrorCode::not_found, "service '" + service + "': is not exposed");
}

base::Status Forwarder::remove_forward(const StreamAddr& listen) {
    if (configured_.forwards.erase(listen) + added_.forwards.erase(listen) > 0) return apply(configured_, added_);
    return base::fail(base::ErrorCode::not_found, listen.text() + ": is not forwarded");
}

base::Status Forwarder::apply(ForwardRules configured, ForwardRules added) {
    ForwardRules rules = overlaid(added, configured);
    if (auto ready = check(rules); !ready) return ready;
    offer(rules);
    for (const std::string& service : std::exchange(configured.allowed_but_not_exposed, {}))
        parts_.port.log(telemetry::Level::warn, "io.expose", service + ": callers are allowed, but it is not exposed");
    configured_ = std::move(configured);
    added_ = std::move(added);
    rules_ = std::move(rules);
    for (auto it = connections_.begin(); it != connections_.end();)
        if (const auto& [key, connection] = *it++; !is_permitted(key, connection))
            end(key, ForwardEnd::not_allowed, "not allowed any more: its rule was removed");
    close_forbidden_dumbpipes();
    return listen();
}

base::Status Forwarder::check(const ForwardRules& rules) const {
    std::vector<std::string> offered = parts_.delivery.offered();
    std::erase_if(offered, [this](const std::string& service) { return rules_.exposed.contains(service); });
    for (const auto& [service, rule] : rules.exposed) {
        if (std::ranges::count(offered, service) > 0)
            return base::fail("expose '" + service + "': the application serves it itself");
        if (rules.forwards.contains(rule.backend))
            return base::invalid(rule.backend.text() + ": cannot be both a forward and the backend of '" + service +
                                 "'");
        offered.push_back(service);
    }
    if (auto fits = check_dumbpipes(rules); !fits) return fits;
    return wire::check_services(offered);
}

base::Status Forwarder::check_dumbpipes(const ForwardRules& rules) const {
    constexpr const char* kNeedsOption = ": needs a node that was started with --dumbpipe";
    for (const auto& [addr, target] : rules.forwards)
        if (is_dumbpipe_target(target) && !speaks_dumbpipe_)
            return base::invalid("forward " + addr.text() + " to a ticket" + kNeedsOption);
    std::map<std::string, std::string> service_of;
    for (const auto& [service, rule] : rules.exposed)
        for (const std::string& who : rule.allowed) {
            if (!who.starts_with(kDumbpipePrefix)) continue;
            if (!speaks_dumbpipe_) return base::invalid("allow " + who + kNeedsOption);
            if (const std::string& first = service_of.emplace(who, service).first->second; first != service)
                return base::invalid("allow " + who + ": a dumbpipe cannot choose between '" + first + "' and '" +
                                     service + "'; use a key for each");
        }
    return {};
}

base::Status Forwarder::listen() {
    std::erase_if(listeners_, [this](const auto& listener) { return !rules_.forwards.contains(listener.first); });
    std::optional<base::Error> error;
    for (const auto& [addr, name] : rules_.forwards) {
        if (listeners_.contains(addr)) continue;
        auto socket =
            parts_.port.listen(addr, [this, at = addr](base::Result<SocketPtr> client, const std::string& from) {
                open(at, rules_.forwards.at(at), std::move(client), from);
            });
        if (socket)
            listeners_[addr].socket = std::move(*socket);
        else
            error = {socket.error().code, (error ? error->message + "; " : "") + socket.error().message};
    }
    for (ForwardRules* rules : {&configured_, &added_, &rules_})
        std::erase_if(rules->forwards, [this](const auto& rule) { return !listeners_.contains(rule.first); });
    return error ? base::Status(tl::unexpected(*error)) : base::Status();
}

void Forwarder::offer(const ForwardRules& rules) {
    Delivery& delivery = parts_.delivery;
    for (const auto& [service, rule] : rules_.exposed)
        if (!rules.exposed.contains(service)) delivery.stop_serving('/' + service, parts_.view.now());
    for (const auto& [service, rule] : rules.exposed) {
        if (const ExposeRule* before = rule_for('/' + service); before != nullptr && *before == rule) continue;
        if (delivery.serve('/' + service, kBackendQueue, parts_.view.now()) == base::Admitted::no)
            parts_.port.log(telemetry::Level::error, "io.expose",
                            service + ": is not offered: this node has too many handlers");
        for (const std::string& warning : warnings(service, rule))
            parts_.port.log(telemetry::Level::warn, "io.expose", warning);
    }
    parts_.port.touch();
}

std::vector<std::string> Forwarder::warnings(const std::string& service, const ExposeRule& rule) const {
    if (rule.allowed.empty()) return {service + ": nobody may use it; name callers with --allow"};
    const Caller self = parts_.view.caller_of(parts_.self);
    std::vector<std::string> out;
    for (const std::string& who : rule.allowed) {
        if (base::EndpointId::parse(who) || who.starts_with(kDumbpipePrefix)) continue;
        if (!self.is_vouched)
            out.push_back(service + ": the mesh is open, so anybody can call itself " + who +
                          "; allow ids, or close the mesh");
        else if (const std::string mesh = who.substr(0, who.find('.'));
                 mesh != self.mesh && parts_.credentials.peering(mesh) == nullptr)
            out.push_back(service + ": '" + who + "' names another mesh, which any visitor can claim; allow " +
                          self.mesh + ".TYPE, or ids with all 64 digits");
    }
    return out;
}

const ExposeRule* Forwarder::rule_for(std::string_view name) const {
    const auto found = rules_.exposed.find(wire::split_service(name).service.value_or(""));
    return found == rules_.exposed.end() ? nullptr : &found->second;
}

bool Forwarder::is_permitted(const Key& key, const Connection& connection) const {
    if (connection.row.side == StreamSide::ours)
        return !connection.listener || rules_.forwards.contains(*connection.listener);
    const ExposeRule* rule = rule_for(connection.row.name);
    if (rule == nullptr) return false;
    const Caller& caller = *connection.row.peer;
    return std::holds_alternative<DumbpipeRef>(key) ? rule->allows_dumbpipe(caller.id) : rule->allows(caller);
}

}  // namespace grapevine::services::forward

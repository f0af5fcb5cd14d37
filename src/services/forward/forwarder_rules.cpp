// How the rules of a forwarder change.

#include <algorithm>
#include <utility>

#include "kernel/wire/names.hpp"
#include "services/common/access_rules.hpp"
#include "services/forward/forwarder.hpp"
#include "services/forward/health_codes.hpp"

namespace grapevine::services::forward {
namespace {

// Limits on concurrent and queued connection attempts to one backend.
constexpr delivery::Service kBackendQueue{.concurrency = 128, .queue_max = 4096, .payload_max = 0, .reply_max = 0};

bool pin_names(ForwardRules& rules, const Credentials& credentials, Credentials::Hosts hosts) {
    bool has_changed = false;
    for (auto& [service, rule] : rules.exposed)
        has_changed = services::pin_names(rule.allowed, credentials, hosts) || has_changed;
    return has_changed;
}

}  // namespace

void Forwarder::restore(const std::string& subject, const base::Result<std::string>& saved, Save save) {
    save_ = std::move(save);
    const auto rules = saved ? decode_saved_rules(subject, *saved) : tl::unexpected(saved.error());
    if (rules) {
        lasting_ = *rules;
        wanted_ = rules->rules;
    } else if (rules.error().code != base::ErrorCode::not_found) {
        is_file_damaged_ = true;
        parts_.health.raise(
            kRulesFileTrouble, "",
            rules.error().message +
                "; the rules that commands had set are not in effect. Repair the file and restart, or set them again",
            parts_.view.now());
    }
}

base::Status Forwarder::configure(ForwardRules settings) {
    if (auto valid = check(settings); !valid) return valid;
    for (const std::string& service : std::exchange(settings.allowed_but_not_exposed, {}))
        parts_.port.log(telemetry::Level::warn, "io.expose", service + ": callers are allowed, but it is not exposed");
    ForwardRules pinned = with_pins_of(lasting_, settings, [this](const std::string& who) {
        std::vector<std::string> one{who};
        services::pin_names(one, parts_.credentials, Credentials::Hosts::any);
        return one.front();
    });
    const auto with_changes = [&](ForwardRules rules) { return merged(std::move(rules), lasting_.pinned, pinned); };
    wanted_ = with_changes(wanted_);
    SavedRules lasting{settings, with_changes(lasting_.rules), pinned};
    is_saved_ = is_saved_ && lasting == lasting_;
    lasting_ = std::move(lasting);
    save_or_retry();
    enforce();
    return {};
}

base::Status Forwarder::add(ForwardRules rules, Lasts lasts) {
    pin_names(rules, parts_.credentials, Credentials::Hosts::any);
    ForwardRules next = merged(rules_, {}, rules);
    if (auto valid = is_draining_ ? base::fail("the node is stopping") : check(next); !valid) return valid;
    for (const auto& [addr, target] : rules.forwards)
        listen(addr);
    base::Status added = check_listening(rules);
    if (added) added = change([&](ForwardRules& all) { all = merged(std::move(all), {}, rules); }, lasts);
    if (!added) enforce();  // Closes the new listeners again.
    return added;
}

base::Status Forwarder::change_callers(const std::string& service, std::vector<std::string> added,
                                       std::vector<std::string> removed, Lasts lasts) {
    const auto rule = wanted_.exposed.find(service);
    if (rule == wanted_.exposed.end())
        return base::fail(base::ErrorCode::not_found, "service '" + service + "': is not exposed");
    const auto is_listed = [&](const std::string& who) { return std::ranges::count(rule->second.allowed, who) > 0; };
    services::pin_names(added, parts_.credentials, Credentials::Hosts::any);
    for (std::string& who : removed) {
        const std::string meant =
            is_listed(who) ? who : parts_.credentials.meaning_of(who, Credentials::Hosts::any).value_or(who);
        if (!is_listed(meant))
            return base::fail(base::ErrorCode::not_found, "'" + who + "': is not in the rule for " + service);
        who = meant;
    }
    const auto edit = [&](ForwardRules& all) {
        if (!all.exposed.contains(service)) return;  // Its rule is temporary.
        std::vector<std::string>& allowed = all.exposed.at(service).allowed;
        for (const std::string& who : added)
            if (std::ranges::count(allowed, who) == 0) allowed.push_back(who);
        for (const std::string& who : removed)
            std::erase(allowed, who);
    };
    return change(edit, lasts);
}

base::Status Forwarder::remove_exposed(const std::string& service, Lasts lasts) {
    if (!wanted_.exposed.contains(service) && !lasting_.rules.exposed.contains(service))
        return base::fail(base::ErrorCode::not_found, "service '" + service + "': is not exposed");
    return change([&](ForwardRules& all) { all.exposed.erase(service); }, lasts);
}

base::Status Forwarder::remove_forward(const StreamAddr& listen, Lasts lasts) {
    if (!wanted_.forwards.contains(listen) && !lasting_.rules.forwards.contains(listen))
        return base::fail(base::ErrorCode::not_found, listen.text() + ": is not forwarded");
    return change([&](ForwardRules& all) { all.forwards.erase(listen); }, lasts);
}

base::Status Forwarder::change(const std::function<void(ForwardRules&)>& edit, Lasts lasts) {
    if (lasts == Lasts::until_changed) {
        SavedRules lasting = lasting_;
        edit(lasting.rules);
        if (const auto saved = save(lasting); !saved)
            return base::fail(
                saved.error().code,
                saved.error().message + "; nothing was changed. With --temporary, a change needs no disk");
        lasting_ = std::move(lasting);
    }
    edit(wanted_);
    enforce();
    return {};
}

base::Status Forwarder::save(const SavedRules& lasting) {
    const std::string text = encode_saved_rules(lasting);
    if (text.size() > kRulesFileMax) return base::fail(base::ErrorCode::exhausted, "the rules have more than 1 MiB");
    if (auto saved = save_ ? save_(text) : base::Status(); !saved) return saved;
    is_saved_ = true;
    is_file_damaged_ = false;
    parts_.health.clear(kRulesFileTrouble);
    return {};
}

// A damaged file stays as it is, so that it can be repaired, until a command replaces it.
void Forwarder::save_or_retry() {
    const base::Status saved = is_saved_ || is_file_damaged_ ? base::Status() : save(lasting_);
    if (saved) return;
    parts_.health.raise(kRulesFileTrouble, "", saved.error().message + "; the write will be retried",
                        parts_.view.now());
    retry_later();
}

// Pins the names that were unknown when their rule was set, as on a node that had not yet met its mesh.
void Forwarder::pin_later_names() {
    if (!pin_names(rules_, parts_.credentials, Credentials::Hosts::older)) return;
    pin_names(wanted_, parts_.credentials, Credentials::Hosts::older);
    for (ForwardRules* rules : {&lasting_.rules, &lasting_.pinned})
        if (pin_names(*rules, parts_.credentials, Credentials::Hosts::older)) is_saved_ = false;
    save_or_retry();
}

// Saved rules may not fit the settings with which the node runs now. Leaves out those that do not.
ForwardRules Forwarder::usable(std::map<std::string, std::string>& troubles) const {
    if (check(wanted_)) return wanted_;
    ForwardRules rules;
    const auto take = [&](auto ForwardRules::* list, const auto& rule, const std::string& subject) {
        (rules.*list).insert(rule);
        const base::Status fits = check(rules);
        if (fits) return;
        (rules.*list).erase(rule.first);
        troubles[subject] = fits.error().message;
    };
    for (const auto& rule : wanted_.exposed)
        take(&ForwardRules::exposed, rule, rule.first);
    for (const auto& rule : wanted_.forwards)
        take(&ForwardRules::forwards, rule, rule.first.text());
    return rules;
}

void Forwarder::enforce() {
    if (is_draining_) return;
    std::map<std::string, std::string> troubles;  // By service or address.
    ForwardRules rules = usable(troubles);
    offer(rules);
    rules_ = std::move(rules);
    for (auto it = connections_.begin(); it != connections_.end();)
        if (const auto& [key, connection] = *it++; !is_permitted(key, connection))
            end(key, ForwardEnd::not_allowed, "not allowed any more: its rule was removed");
    close_forbidden_dumbpipes();
    std::erase_if(proxy_clients_, [this](const auto& one) { return !rules_.forwards.contains(one.second.listener); });
    std::erase_if(listeners_, [this](const auto& one) { return !rules_.forwards.contains(one.first); });
    for (const auto& [addr, target] : rules_.forwards) {
        listen(addr);
        if (const std::string why = why_not_listening(addr); !why.empty())
            troubles[addr.text()] = why + "; it is tried again";
    }
    for (const telemetry::HealthIssue& issue : parts_.health.issues())
        if (issue.code == kRuleInactive && !troubles.contains(issue.subject))
            parts_.health.clear(kRuleInactive, issue.subject);
    for (const auto& [subject, text] : troubles)
        parts_.health.raise(kRuleInactive, subject, text, parts_.view.now());
    if (!troubles.empty()) retry_later();
}

void Forwarder::retry_later() {
    retry_ = parts_.port.after(kRetryEvery, [this] {
        save_or_retry();
        enforce();
    });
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

void Forwarder::listen(const StreamAddr& addr) {
    Listening& listening = listeners_[addr];
    if (listening.socket) return;
    auto socket = parts_.port.listen(addr, [this, addr](base::Result<SocketPtr> client, const std::string& from) {
        open(addr, rules_.forwards.at(addr), std::move(client), from);
    });
    socket ? void(listening.socket = std::move(*socket)) : void(listening.error = socket.error());
}

std::string Forwarder::why_not_listening(const StreamAddr& listen) const {
    const auto found = listeners_.find(listen);
    return found == listeners_.end() || found->second.socket ? std::string() : found->second.error.message;
}

base::Status Forwarder::check_listening(const ForwardRules& rules) const {
    for (const auto& [addr, target] : rules.forwards)
        if (!why_not_listening(addr).empty()) return tl::unexpected(listeners_.at(addr).error);
    return {};
}

void Forwarder::offer(const ForwardRules& rules) {
    Delivery& delivery = parts_.delivery;
    for (const auto& [service, rule] : rules_.exposed) {
        const auto next = rules.exposed.find(service);
        if (next == rules.exposed.end()) delivery.stop_serving('/' + service, parts_.view.now());
        if (next == rules.exposed.end() || next->second.backend != rule.backend) forget_backend(service);
    }
    for (const auto& [service, rule] : rules.exposed) {
        if (const ExposeRule* before = rule_for('/' + service); before != nullptr && *before == rule) continue;
        if (delivery.serve('/' + service, kBackendQueue, parts_.view.now()) == base::Admitted::no)
            parts_.port.log(telemetry::Level::error, "io.expose",
                            service + ": is not offered: this node has too many handlers");
        // A node that has not met its mesh yet knows no names.
        const bool knows_names = !parts_.credentials.authority() || parts_.view.has_neighbor() || rule.allowed.empty();
        for (const std::string& warning : knows_names ? warnings(service, rule) : std::vector<std::string>())
            parts_.port.log(telemetry::Level::warn, "io.expose", warning);
    }
    parts_.port.touch();
}

std::vector<std::string> Forwarder::warnings(const std::string& service, const ExposeRule& rule) const {
    if (rule.allowed.empty()) return {service + ": nobody may use it; name callers with --allow"};
    std::vector<std::string> out = warnings_about(rule.allowed, parts_.credentials);
    for (std::string& warning : out)
        warning.insert(0, service + ": ");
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
    return std::holds_alternative<DumbpipeRef>(key) ? rule->allows_dumbpipe(caller.id) : caller.is_among(rule->allowed);
}

}  // namespace grapevine::services::forward

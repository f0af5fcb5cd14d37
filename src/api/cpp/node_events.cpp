#include "api/cpp/node_events.hpp"

#include <iterator>
#include <variant>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"

namespace grapevine {

namespace {

using Kind = NodeEvent::Kind;

constexpr std::size_t kAdmissionTextMax = 256;

Kind kind_of(stack::EntryChange change) {
    switch (change) {
        case stack::EntryChange::joined: return Kind::joined;
        case stack::EntryChange::updated: return Kind::updated;
        case stack::EntryChange::left: return Kind::left;
        case stack::EntryChange::died: return Kind::died;
        case stack::EntryChange::stale: return Kind::stale;
        case stack::EntryChange::expelled: return Kind::expelled;
    }
    return Kind::updated;
}

// The text, level and log site of an event.
struct LogForm {
    const char* text;
    io::LogLevel level = io::LogLevel::info;
    const char* site = "directory";
};

constexpr LogForm kLogForms[] = {
    {"joined"},
    {"updated", io::LogLevel::trace},
    {"left"},
    {"died", io::LogLevel::warn},
    {"lost, not heard of for too long:", io::LogLevel::warn},
    {"suspected"},
    {"refuted"},
    {"neighbor up", io::LogLevel::debug, "gossip"},
    {"neighbor down", io::LogLevel::debug, "gossip"},
    {"seed retry", io::LogLevel::debug, "paths.seed"},
    {"not admitted any more"},
};
static_assert(std::size(kLogForms) == static_cast<std::size_t>(Kind::expelled) + 1);

const LogForm& form_of(Kind kind) {
    return kLogForms[static_cast<std::size_t>(kind)];
}

NodeEvent convert(const stack::DirectoryChanged& event, const NameOf& name_of) {
    std::string accusers;
    for (const base::EndpointId& id : event.accusers)
        accusers += (accusers.empty() ? "accused by " : ", ") + name_of(id);
    return {kind_of(event.change), event.id.hex(), event.name, accusers};
}

NodeEvent convert(const stack::SuspicionChanged& event, const NameOf& name_of) {
    const bool suspected = event.step == stack::SuspicionStep::suspected;
    return {suspected ? Kind::suspected : Kind::refuted, event.accused.hex(), event.name,
            std::string(wire::reason_text(event.reason)) + ", by " + name_of(event.accuser)};
}

NodeEvent convert(const stack::MeshNeighborChanged& event, const NameOf& name_of) {
    const bool up = event.change == stack::NeighborChange::up;
    return {up ? Kind::neighbor_up : Kind::neighbor_down, event.peer.hex(), name_of(event.peer), ""};
}

NodeEvent convert(const stack::SeedRetry& event, const NameOf& name_of) {
    const auto delay = std::chrono::duration_cast<std::chrono::milliseconds>(event.delay).count();
    return {Kind::seed_retry, event.seed.hex(), name_of(event.seed),
            "attempt " + std::to_string(event.attempt) + " in " + std::to_string(delay) + " ms: " + event.reason};
}

void log_admission(io::Log& log, const stack::AdmissionNews& news) {
    const std::string text = base::printable(news.text, kAdmissionTextMax);
    switch (news.event) {
        case stack::AdmissionEvent::denied:
            log.write(io::LogLevel::warn, "node.admission", "denied: %s", text.c_str());
            break;
        case stack::AdmissionEvent::put_out:
            log.write(io::LogLevel::info, "node.admission", "%s is expelled: %s", news.peer.short_hex().c_str(),
                      text.c_str());
            break;
        case stack::AdmissionEvent::decided:
            log.write(io::LogLevel::info, "node.admission", "%s, by %s: %s", news.action.c_str(),
                      news.peer.short_hex().c_str(), text.c_str());
            break;
        // Not logged here: the health board reports these lasting conditions, at a limited rate.
        case stack::AdmissionEvent::no_issuer:
        case stack::AdmissionEvent::issuer_back:
        case stack::AdmissionEvent::certificate_ends:
        case stack::AdmissionEvent::not_kept: break;
        case stack::AdmissionEvent::refused:
        case stack::AdmissionEvent::ticket_ends:
        case stack::AdmissionEvent::own_expired:
        case stack::AdmissionEvent::own_revoked:
            log.write(io::LogLevel::debug, "node.admission", "%s: %s", news.peer.short_hex().c_str(), text.c_str());
            break;
    }
}

void log_fabric(io::Log& log, const stack::FabricReport& report) {
    static constexpr const char* kEventSite = "fabric";
    std::visit(base::Overloaded{[](const fabric::Done&) {},
                                [&](const fabric::MeshAppeared& e) {
                                    log.write(io::LogLevel::info, kEventSite, "mesh %s appeared", e.mesh.c_str());
                                },
                                [&](const fabric::MeshGone& e) {
                                    log.write(io::LogLevel::info, kEventSite, "mesh %s is gone: %s", e.mesh.c_str(),
                                              std::string(fabric::name(e.cause)).c_str());
                                },
                                [&](const fabric::Lied& e) {
                                    log.write(io::LogLevel::warn, kEventSite, "gateway %s gave an invalid answer: %s",
                                              e.gateway.short_hex().c_str(), std::string(fabric::name(e.lie)).c_str());
                                }},
               report);
}

}  // namespace

std::optional<NodeEvent> to_node_event(const stack::Event& event, const NameOf& name_of) {
    using Maybe = std::optional<NodeEvent>;
    return std::visit(base::Overloaded{[&](const stack::DirectoryChanged& e) { return Maybe(convert(e, name_of)); },
                                       [&](const stack::SuspicionChanged& e) { return Maybe(convert(e, name_of)); },
                                       [&](const stack::MeshNeighborChanged& e) { return Maybe(convert(e, name_of)); },
                                       [&](const stack::SeedRetry& e) { return Maybe(convert(e, name_of)); },
                                       [](const auto&) { return Maybe(); }},
                      event);
}

void log_event(io::Log& log, const stack::Event& event, const NameOf& name_of) {
    if (const auto* news = std::get_if<stack::AdmissionNews>(&event)) return log_admission(log, *news);
    if (!log.enabled(io::LogLevel::warn)) return;
    if (const auto* report = std::get_if<stack::FabricReport>(&event)) return log_fabric(log, *report);
    const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
    if (changed != nullptr && !log.enabled(telemetry::Target::directory, form_of(kind_of(changed->change)).level))
        return;
    if (const auto seen = to_node_event(event, name_of)) {
        const LogForm& form = form_of(seen->kind);
        log.write(form.level, form.site, "%s %s%s%s", form.text,
                  seen->name.empty() ? seen->id.c_str() : seen->name.c_str(), seen->detail.empty() ? "" : ": ",
                  seen->detail.c_str());
    }
}

}  // namespace grapevine

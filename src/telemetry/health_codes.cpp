#include "telemetry/health_codes.hpp"

namespace grapevine::telemetry {

std::string_view name(HealthCode code) {
    switch (code) {
        case HealthCode::no_neighbor: return "no_neighbor";
        case HealthCode::mesh_lost: return "mesh_lost";
        case HealthCode::mesh_cut_off: return "mesh_cut_off";
        case HealthCode::seed_silent: return "seed_silent";
        case HealthCode::seed_wrong_key: return "seed_wrong_key";
        case HealthCode::seed_refused: return "seed_refused";
        case HealthCode::no_relay: return "no_relay";
        case HealthCode::delivery_failing: return "delivery_failing";
        case HealthCode::not_reachable: return "not_reachable";
        case HealthCode::cannot_send: return "cannot_send";
        case HealthCode::fabric_cut_off: return "fabric_cut_off";
        case HealthCode::duplicate_key: return "duplicate_key";
        case HealthCode::invariant_broken: return "invariant_broken";
        case HealthCode::peer_behind: return "peer_behind";
        case HealthCode::network_file: return "network_file";
        case HealthCode::admission_file: return "admission_file";
        case HealthCode::not_admitted: return "not_admitted";
        case HealthCode::ticket_expires_soon: return "ticket_expires_soon";
        case HealthCode::ticket_expired: return "ticket_expired";
        case HealthCode::expelled: return "expelled";
        case HealthCode::no_issuer: return "no_issuer";
        case HealthCode::issuer_expires_soon: return "issuer_expires_soon";
        case HealthCode::strangers: return "strangers";
        case HealthCode::upkeep_high: return "upkeep_high";
        case HealthCode::peer_demanding: return "peer_demanding";
        case HealthCode::relay_unreachable: return "relay_unreachable";
        case HealthCode::certificate_expiring: return "certificate_expiring";
        case HealthCode::event_log: return "event_log";
        case HealthCode::events_at_risk: return "events_at_risk";
        case HealthCode::overloaded: return "overloaded";
        case HealthCode::loop_lag: return "loop_lag";
        case HealthCode::not_published: return "not_published";
        case HealthCode::fault_injected: return "fault_injected";
        case HealthCode::count_: break;
    }
    return "unknown";
}

Severity severity(HealthCode code) {
    switch (code) {
        case HealthCode::no_neighbor:
        case HealthCode::duplicate_key:
        case HealthCode::not_admitted:
        case HealthCode::ticket_expired:
        case HealthCode::expelled: return Severity::critical;
        default: return Severity::warning;
    }
}

}  // namespace grapevine::telemetry

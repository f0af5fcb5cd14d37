// The settings, metrics and health codes of admission (services/common/module.hpp).

#include "services/admission/health_codes.hpp"
#include "services/admission/operations.hpp"
#include "services/common/module.hpp"

namespace grapevine::services {

namespace {

constexpr telemetry::MetricRow kMetrics[] = {
    {telemetry::metrics::kAdmissions,
     "result",
     {{"admission.granted"},
      {"admission.revoked"},
      {"admission.expired"},
      {"admission.withdrawn"},
      {"admission.put_out"},
      {"admission.redeemed"},
      {"admission.renewed"},
      {"admission.introductions", "introduced"}}},
    {{"mesh.grants", "{grant}", "Peers that are admitted to a closed mesh.", telemetry::Instrument::gauge},
     "use",
     {{"admission.members", "member"}, {"admission.visitors", "visitor"}}},
    {{"mesh.records", "{record}", "Removals and peerings that are kept.", telemetry::Instrument::gauge},
     {},
     {{"admission.records"}}},
};

constexpr telemetry::DropRow kDrops[] = {{{"admission.denied.*"}},
                                         {{"admission.foreign_denied.*"}, "admission.foreign"},
                                         {{"admission.introductions_failed", "introduction_failed"}},
                                         {{"admission.held_dropped", "held_full"}}};

constexpr base::DurationRange kJoinTimeouts{std::chrono::milliseconds(100), std::chrono::hours(24)};

std::vector<Setting> admission_settings() {
    using enum Setting::Arity;
    return {{"token", "--token", "MESH_TOKEN", one, "TOKEN|FILE",
             "a token from grapevine invite, to join a closed mesh or to get other rights; each is used only once",
             check_given},
            {"join_timeout", "--join-timeout", "MESH_JOIN_TIMEOUT", one, "TIME",
             "with a token: how long to wait for its issuer", check_time<kJoinTimeouts>, "30s"},
            {"ephemeral", "--ephemeral", "MESH_EPHEMERAL", none, "",
             "with a token: keep nothing on disk, and be a leaf unless MESH_LEAF=false", check_switch, "false"},
            {"authority", "--authority", "MESH_AUTHORITY", many, "ID",
             "the public id of a closed mesh's authority; needs a ticket. Give two while changing the authority",
             check_by<base::EndpointId::parse>},
            {"ticket", "--ticket", "MESH_TICKET", many, "FILE",
             "an admission ticket from grapevine mesh admit, for this node's mesh or one that it visits", check_given}};
}

}  // namespace

Module admission_module() {
    return {"Closed meshes",
            admission_settings(),
            admission_operations(),
            {kMetrics, kDrops},
            {kAdmissionFile, kNotAdmitted, kTicketExpiresSoon, kTicketExpired, kExpelled, kNoIssuer, kIssuerExpiresSoon,
             kClockWrong, kDuplicateName, kCatchingUp}};
}

}  // namespace grapevine::services

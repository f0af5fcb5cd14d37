#include "services/admission/core/admission_types.hpp"

namespace grapevine::admission {

namespace {

template <typename T>
constexpr bool mirrors(T value, wire::AdmissionFault fault) {
    return static_cast<std::uint8_t>(value) == static_cast<std::uint8_t>(fault);
}
static_assert(mirrors(Cause::malformed, wire::AdmissionFault::malformed) &&
              mirrors(Cause::bad_signature, wire::AdmissionFault::bad_signature) &&
              mirrors(Cause::no_ticket, static_cast<wire::AdmissionFault>(wire::kAdmissionFaults)));

}  // namespace

std::string_view name(Cause cause) {
    static constexpr std::array<std::string_view, kCauses> kNames{
        "malformed", "oversized",         "unknown_version", "unknown_kind", "bad_name",   "bad_signature",
        "no_ticket", "other_mesh",        "other_node",      "wrong_use",    "wrong_type", "expired",
        "revoked",   "foreign_authority", "holders_full",    "postdated",
    };
    return cause < Cause::count_ ? kNames[static_cast<std::size_t>(cause)] : "unknown";
}

}  // namespace grapevine::admission

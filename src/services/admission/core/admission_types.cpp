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

}  // namespace grapevine::admission

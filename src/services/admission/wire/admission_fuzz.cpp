// Tickets: arbitrary bytes as an envelope, as a text, and as the body of a well-signed envelope,
// so that the fuzzer gets past the signature. What opens has one form: signed again by the same key it is the same
// bytes.

#include <cstddef>
#include <cstdint>

#include "base/wire/envelope.hpp"
#include "base/wire/fuzz_require_testing.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/admission/wire/mesh_record.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

const base::SecretKey& key() {
    static const base::SecretKey kKey = *base::SecretKey::from_seed(base::Bytes(32, 1));
    return kKey;
}

void check_ticket(base::ByteView bytes) {
    const auto read = wire::read_ticket(bytes);
    const auto opened = wire::open_ticket(bytes);
    require(read ? opened.has_value() == wire::signature_holds(*read) : !opened);
    if (!opened) {
        require(!opened.error().message.empty());
        return;
    }
    require(*read == *opened && opened->envelope == base::Bytes(bytes.begin(), bytes.end()));
    require(wire::parse_admission_text(wire::admission_text(*opened)) == *opened);
    if (opened->value.principal) return require(!wire::read_record(bytes) && opened->value.is_for_leaf());
    require(wire::check(opened->value).has_value());
    if (opened->authority == key().id()) require(wire::sign_ticket(key(), opened->value) == *opened);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::ByteView input(data, size);
    check_ticket(input);
    if (const auto ticket = wire::parse_admission_text(base::as_text(input))) check_ticket(ticket->envelope);
    check_ticket(wire::sign_envelope(key(), "grapevine admission ticket 1", wire::kAdmissionTicketKind, input));
    check_ticket(wire::sign_envelope(key(), "grapevine derived ticket 1", wire::kDerivedTicketKind, input));
    if (const auto derived = wire::derive_ticket(key(), input, "broker", {})) check_ticket(derived->envelope);
    (void)wire::parse_record_text(base::as_text(input));
    return 0;
}

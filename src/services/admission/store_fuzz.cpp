// The files of members, invitations and records: any bytes are decoded or refused, and what is decoded survives its
// encoding.

#include "base/assert.hpp"
#include "base/wire/checksummed.hpp"
#include "services/admission/core/invitations.hpp"
#include "services/admission/core/roster.hpp"
#include "services/admission/record_exchange.hpp"
#include "services/admission/timekeeping.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::Bytes input = wire::with_checksum({data, size});
    if (const auto roster = admission::Roster::decode(input))
        GRAPEVINE_ASSERT(admission::Roster::decode(roster->encode()).has_value(), "a roster is read back");
    if (const auto invitations = admission::decode_invitations(input))
        GRAPEVINE_ASSERT(admission::decode_invitations(admission::encode_invitations(*invitations)) == invitations,
                         "invitations are read back");
    (void)services::decode_stored_records(input);
    (void)services::decode_stored_time(input);
    (void)services::decode_stored_time({data, size});
    return 0;
}

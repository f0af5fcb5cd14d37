// Certificates, records, tokens, applications and admission messages. The input is read as it is, and as changes to a
// valid one of each, so that the fuzzer gets past their lengths. What is read has one form.

#include "base/wire/fuzz_require_testing.hpp"
#include "services/admission/wire/issuer_testing.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

void read_as_each(base::ByteView bytes) {
    const auto is_same = [&](const base::Bytes& envelope) { return std::ranges::equal(envelope, bytes); };
    if (const auto certificate = wire::read_certificate(bytes)) require(is_same(certificate->envelope));
    if (const auto ticket = wire::read_ticket(bytes)) require(wire::check(ticket->value).has_value());
    if (const auto record = wire::read_record(bytes)) require(is_same(record->envelope));
    if (const auto application = wire::read_application(bytes)) require(!application->invitation.value.addrs.empty());
    if (const auto token = wire::parse_token(base::as_text(bytes)))
        require(wire::parse_token(wire::token_text(*token)).has_value());
    (void)wire::parse_certificate_text(base::as_text(bytes));
    if (const auto message = wire::decode_admission_message(bytes))
        require(wire::decode_admission_message(wire::encode_admission_message(*message)).has_value());
}

std::vector<base::Bytes> valid_ones() {
    using namespace wire::testing;
    std::vector<base::Bytes> all{sample_certificate().envelope,
                                 wire::sign_ticket(key_of(100), sample_issued_ticket()).envelope,
                                 base::to_bytes(wire::token_text(sample_token())),
                                 wire::sign_application(sample_token(), key_of(1).id(), "nas")};
    for (const wire::SignedRecord& record : sample_records())
        all.push_back(record.envelope);
    return all;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static const std::vector<base::Bytes> kValid = valid_ones();
    read_as_each({data, size});
    if (size == 0) return 0;
    base::Bytes changed = kValid[data[0] % kValid.size()];
    for (std::size_t at = 1; at + 2 < size; at += 3)
        changed[(std::size_t{data[at]} << 8U | data[at + 1]) % changed.size()] = data[at + 2];
    read_as_each(changed);
    return 0;
}

// DNS messages and pkarr packets: decoding is bounded, and what was read can be written and read again.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/dns.hpp"
#include "net/wire/endpoint_txt.hpp"
#include "net/wire/pkarr.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    const base::ByteView input(data, size);
    if (const auto message = wire::decode_dns(input)) {
        require(message->answers.size() + message->additionals.size() <= wire::kDnsRecordsMax);
        const base::Bytes again = wire::encode(*message);
        // Targets of SRV records are written whole, so it may have become too large.
        require(again.size() > wire::kDnsMessageMax || wire::decode_dns(again) == *message);
        for (const auto& record : message->answers) {
            const auto txt = wire::endpoint_txt_in(*message, record.name);
            require(txt.addrs.size() <= wire::kAddrsMax);
            if (const auto* text = std::get_if<wire::DnsText>(&record.data)) {
                const auto parsed = wire::parse_txt_strings(text->strings);
                require(wire::parse_txt_strings(wire::txt_strings(parsed)) == parsed);
            }
        }
    }
    (void)wire::decode_pkarr(base::EndpointId{}, input);
    return 0;
}

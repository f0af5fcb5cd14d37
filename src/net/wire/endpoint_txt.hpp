#pragma once

// An endpoint's DNS TXT records in iroh's format. Each string is "relay=<url>", "addr=<ip:port>" or "user-data=<text>".
// They are at `_iroh.<z-base-32 of the id>.<origin>`, and inside a pkarr packet without the origin.
//
// Unknown keys and unparsable values are skipped, because they may come from a later iroh. We write no other keys,
// because iroh refuses a record set with an unknown one.

#include <span>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "net/wire/addr.hpp"
#include "net/wire/dns.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kUserDataBytesMax = 245;

struct EndpointTxt {
    std::vector<TransportAddr> addrs;  // At most kAddrsMax; sorted, without duplicates.
    std::string user_data;
    friend bool operator==(const EndpointTxt&, const EndpointTxt&) = default;
};

// Returns one TXT string per address, in order. Skips any address that is too long for a string, and any CustomAddr.
std::vector<std::string> txt_strings(const EndpointTxt& txt);
EndpointTxt parse_txt_strings(std::span<const std::string> strings);

// `_iroh.<z-base-32 of the id>`, then the origin if there is one.
DnsName endpoint_txt_name(const base::EndpointId& id, const DnsName& origin = {});
// Parses the TXT records for `name` in the answer section.
EndpointTxt endpoint_txt_in(const DnsMessage& message, const DnsName& name);

}  // namespace grapevine::wire

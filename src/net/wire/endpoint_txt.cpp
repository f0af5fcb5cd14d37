#include "net/wire/endpoint_txt.hpp"

#include <algorithm>
#include <variant>

#include "base/encoding.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kRelayKey = "relay=";
constexpr std::string_view kAddrKey = "addr=";
constexpr std::string_view kUserDataKey = "user-data=";

void take_string(std::string_view text, EndpointTxt& txt) {
    if (text.starts_with(kUserDataKey) && text.size() <= kUserDataKey.size() + kUserDataBytesMax) {
        txt.user_data = text.substr(kUserDataKey.size());
    } else if (txt.addrs.size() == kAddrsMax) {
        return;
    } else if (text.starts_with(kRelayKey)) {
        if (auto url = RelayUrl::parse(text.substr(kRelayKey.size()))) txt.addrs.emplace_back(std::move(*url));
    } else if (text.starts_with(kAddrKey)) {
        if (const auto addr = base::SocketAddr::parse(text.substr(kAddrKey.size()))) txt.addrs.emplace_back(*addr);
    }
}

void sort_addrs(EndpointTxt& txt) {
    std::sort(txt.addrs.begin(), txt.addrs.end());
    txt.addrs.erase(std::unique(txt.addrs.begin(), txt.addrs.end()), txt.addrs.end());
}

}  // namespace

std::vector<std::string> txt_strings(const EndpointTxt& txt) {
    std::vector<std::string> strings;
    for (const TransportAddr& addr : txt.addrs) {
        std::string text;
        if (const auto* relay = std::get_if<RelayUrl>(&addr))
            text = std::string(kRelayKey) + relay->text;
        else if (const auto* direct = std::get_if<base::SocketAddr>(&addr))
            text = std::string(kAddrKey) + direct->text();
        if (!text.empty() && text.size() <= kDnsStringBytesMax) strings.push_back(std::move(text));
    }
    if (!txt.user_data.empty()) strings.push_back(std::string(kUserDataKey) + txt.user_data);
    return strings;
}

EndpointTxt parse_txt_strings(std::span<const std::string> strings) {
    EndpointTxt txt;
    for (const std::string& text : strings)
        take_string(text, txt);
    sort_addrs(txt);
    return txt;
}

DnsName endpoint_txt_name(const base::EndpointId& id, const DnsName& origin) {
    return DnsName::under("_iroh", DnsName::under(base::zbase32_encode(id.view()), origin));
}

EndpointTxt endpoint_txt_in(const DnsMessage& message, const DnsName& name) {
    EndpointTxt txt;
    for (const DnsRecord& record : message.answers)
        if (const auto* text = std::get_if<DnsText>(&record.data); text != nullptr && record.name == name)
            for (const std::string& string : text->strings)
                take_string(string, txt);
    sort_addrs(txt);
    return txt;
}

}  // namespace grapevine::wire

#include "net/wire/upnp.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/encoding.hpp"
#include "base/parsing.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kHttpScheme = "http://";
constexpr std::array<std::string_view, 3> kForwardingServices{"urn:schemas-upnp-org:service:WANIPConnection:1",
                                                              "urn:schemas-upnp-org:service:WANIPConnection:2",
                                                              "urn:schemas-upnp-org:service:WANPPPConnection:1"};

bool begins_with_word(std::string_view text, std::string_view lower_case) {
    return base::lower_case(text.substr(0, lower_case.size())) == lower_case;
}

// Returns the value of a header, or an empty string. `name` must be in lower case and end in ':'.
std::string_view header_value(std::string_view head, std::string_view name) {
    while (!head.empty()) {
        const std::string_view line = base::take_until(head, '\n');
        if (begins_with_word(line, name)) return base::trimmed(line.substr(name.size()));
    }
    return {};
}

// Consumes `xml` through the next element called `name`, and returns that element's text, or nullopt if there is none.
std::optional<std::string_view> next_element(std::string_view& xml, std::string_view name) {
    const std::string open = "<" + std::string(name), close = "</" + std::string(name) + ">";
    for (std::size_t at = xml.find(open); at != std::string_view::npos; at = xml.find(open, at + 1)) {
        const std::size_t after = at + open.size();
        if (after < xml.size() && xml[after] != '>' && xml[after] != ' ') continue;  // <service> is not <serviceList>.
        const std::size_t begin = xml.find('>', after);
        const std::size_t end = xml.find(close, after);
        if (begin == std::string_view::npos || end == std::string_view::npos || end < begin) break;
        const std::string_view content = xml.substr(begin + 1, end - begin - 1);
        xml.remove_prefix(end + close.size());
        return base::trimmed(content);
    }
    xml = {};
    return std::nullopt;
}

std::string_view first_element(std::string_view xml, std::string_view name) {
    return next_element(xml, name).value_or(std::string_view());
}

std::string without_entities(std::string_view text) {
    if (text.size() > kUpnpPathMax) return {};
    constexpr std::string_view kAmpersand = "&amp;";
    std::string out(text);
    for (std::size_t at = out.find(kAmpersand); at != std::string::npos; at = out.find(kAmpersand, at + 1))
        out.erase(at + 1, kAmpersand.size() - 1);
    return out;
}

bool is_url_path(std::string_view path) {
    return path.starts_with('/') && path.size() <= kUpnpPathMax &&
           std::all_of(path.begin(), path.end(), [](char c) { return c > ' ' && c < '\x7f'; });
}

std::optional<UpnpUrl> parse_http_url(std::string_view text) {
    if (!begins_with_word(text, kHttpScheme)) return std::nullopt;
    text.remove_prefix(kHttpScheme.size());
    const std::size_t slash = std::min(text.find('/'), text.size());
    std::string host(text.substr(0, slash));
    if (host.find(':') == std::string::npos) host += ":80";
    const auto addr = base::SocketAddr::parse(host);
    UpnpUrl url{addr.value_or(base::SocketAddr{}), slash == text.size() ? "/" : std::string(text.substr(slash))};
    if (!addr || addr->family != base::IpFamily::v4 || addr->port == 0 || !is_url_path(url.path)) return std::nullopt;
    return url;
}

// Resolves the references that routers use: a URL, an absolute path or a relative path (RFC 3986, section 5.2).
std::optional<UpnpUrl> resolve_reference(std::string_view reference, const UpnpUrl& base) {
    if (reference.empty()) return std::nullopt;
    if (reference.find("://") != std::string_view::npos) return parse_http_url(reference);
    UpnpUrl url{base.host, std::string(reference)};
    if (!reference.starts_with('/')) url.path = base.path.substr(0, base.path.rfind('/') + 1) + url.path;
    return is_url_path(url.path) ? std::optional(std::move(url)) : std::nullopt;
}

UpnpCall soap_call(std::string_view service, std::string_view action, std::string_view arguments) {
    const std::string type(service), name(action);
    return {"\"" + type + "#" + name + "\"",
            "<?xml version=\"1.0\"?>\r\n"
            "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\""
            " s:encodingStyle=\"http://schemas.xmlsoap.org/soap/encoding/\"><s:Body><u:" +
                name + " xmlns:u=\"" + type + "\">" + std::string(arguments) + "</u:" + name +
                "></s:Body></s:Envelope>\r\n"};
}

// The arguments that identify a mapping when it is added or deleted.
std::string mapping_key(std::uint16_t external_port) {
    return "<NewRemoteHost></NewRemoteHost><NewExternalPort>" + std::to_string(external_port) +
           "</NewExternalPort><NewProtocol>UDP</NewProtocol>";
}

}  // namespace

std::string upnp_search() {
    return "M-SEARCH * HTTP/1.1\r\n"
           "HOST: 239.255.255.250:1900\r\n"
           "MAN: \"ssdp:discover\"\r\n"
           "MX: 1\r\n"  // Seconds within which devices answer.
           "ST: urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\n"
           "\r\n";
}

base::Result<UpnpUrl> decode_upnp_search_answer(std::string_view text) {
    if (text.size() > kUpnpSearchAnswerMax) return base::invalid("answer to the UPnP search: is over 2048 bytes");
    if (!begins_with_word(text, "http/1.1 200")) return base::invalid("answer to the UPnP search: is not HTTP 200");
    if (header_value(text, "st:").find(":InternetGatewayDevice:") == std::string_view::npos)
        return base::invalid("answer to the UPnP search: ST is not an InternetGatewayDevice");
    auto url = parse_http_url(header_value(text, "location:"));
    if (!url) return base::invalid("answer to the UPnP search: LOCATION is not an http URL with an IPv4 address");
    return *std::move(url);
}

base::Result<std::vector<UpnpService>> decode_upnp_description(std::string_view xml, const UpnpUrl& from) {
    if (xml.size() > kUpnpDocumentMax) return base::invalid("UPnP description: is over 128 KiB");
    const UpnpUrl base = parse_http_url(first_element(xml, "URLBase")).value_or(from);
    std::vector<UpnpService> services;
    while (const auto element = next_element(xml, "service")) {
        const auto* type =
            std::find(kForwardingServices.begin(), kForwardingServices.end(), first_element(*element, "serviceType"));
        if (type == kForwardingServices.end() || services.size() == kUpnpServicesMax) continue;
        auto control = resolve_reference(without_entities(first_element(*element, "controlURL")), base);
        if (control) services.push_back({*type, *std::move(control)});
    }
    if (services.empty()) return base::invalid("UPnP description: has no WANIPConnection or WANPPPConnection");
    return services;
}

UpnpCall upnp_external_address(std::string_view service) {
    return soap_call(service, "GetExternalIPAddress", "");
}

UpnpCall upnp_add_mapping(std::string_view service, const UpnpMapping& mapping) {
    return soap_call(service, "AddPortMapping",
                     mapping_key(mapping.external_port) + "<NewInternalPort>" + std::to_string(mapping.internal_port) +
                         "</NewInternalPort><NewInternalClient>" + ipv4_text(mapping.client) +
                         "</NewInternalClient><NewEnabled>1</NewEnabled>"
                         "<NewPortMappingDescription>grapevine</NewPortMappingDescription><NewLeaseDuration>" +
                         std::to_string(mapping.lifetime) + "</NewLeaseDuration>");
}

UpnpCall upnp_delete_mapping(std::string_view service, std::uint16_t external_port) {
    return soap_call(service, "DeletePortMapping", mapping_key(external_port));
}

base::Result<Ipv4> decode_upnp_address(std::string_view xml) {
    const std::string text(first_element(xml, "NewExternalIPAddress"));
    const auto addr = base::SocketAddr::parse(text + ":0");
    if (!addr || addr->family != base::IpFamily::v4)
        return base::invalid("answer of the router: NewExternalIPAddress is not an IPv4 address");
    return Ipv4{addr->ip[0], addr->ip[1], addr->ip[2], addr->ip[3]};
}

std::optional<unsigned> decode_upnp_error(std::string_view xml) {
    return base::to_number<unsigned>(first_element(xml, "errorCode"));
}

}  // namespace grapevine::wire

#pragma once

// A fake UPnP router, and helpers for the effects of port_mapper and upnp_mapper.

#include <cstddef>
#include <string>
#include <vector>

#include "net/paths/router.hpp"

namespace grapevine::paths::testing {

inline constexpr Gateway kHome{{192, 168, 1, 1}, {192, 168, 1, 2}};

template <typename Effect>
std::vector<Effect> all_of(const PortMapperEffects& effects) {
    std::vector<Effect> found;
    for (const auto& effect : effects)
        if (const auto* one = std::get_if<Effect>(&effect)) found.push_back(*one);
    return found;
}
template <typename Effect>
std::size_t count(const PortMapperEffects& effects) {
    return all_of<Effect>(effects).size();
}

inline std::string search_answer(const std::string& location = "http://192.168.1.1:5000/root.xml") {
    return "HTTP/1.1 200 OK\r\nST: urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\nLOCATION: " + location +
           "\r\n\r\n";
}
inline RouterReply description(const std::vector<std::string>& controls) {
    std::string xml;
    for (const std::string& control : controls)
        xml += "<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType><controlURL>" +
               control + "</controlURL></service>";
    return {200, xml};
}
inline RouterReply address_reply(const std::string& address) {
    return {200, "<NewExternalIPAddress>" + address + "</NewExternalIPAddress>"};
}
inline RouterReply error_reply(int code) {
    return {500, "<errorCode>" + std::to_string(code) + "</errorCode>"};
}

}  // namespace grapevine::paths::testing

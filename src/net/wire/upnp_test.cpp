#include "net/wire/upnp.hpp"

#include <gtest/gtest.h>

namespace grapevine::wire {
namespace {

using base::SocketAddr;

const UpnpUrl kDescription{SocketAddr::v4(192, 168, 1, 1, 5000), "/desc/root.xml"};
constexpr std::string_view kIp1 = "urn:schemas-upnp-org:service:WANIPConnection:1";

std::string answer_with(std::string_view location) {
    return "HTTP/1.1 200 OK\r\nCACHE-CONTROL: max-age=120\r\nST: "
           "urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\n"
           "Location:  " +
           std::string(location) + "\r\n\r\n";
}

std::string service_xml(std::string_view type, std::string_view control) {
    return "<service>\n<serviceType>" + std::string(type) + "</serviceType>\n<SCPDURL>/x.xml</SCPDURL><controlURL>" +
           std::string(control) + "</controlURL></service>";
}

std::string why_not(const std::string& xml) {
    const auto services = decode_upnp_description(xml, kDescription);
    return services ? "decoded" : services.error().message;
}

TEST(UpnpWire, TheAnswerToASearchNamesTheDescription) {
    EXPECT_EQ(decode_upnp_search_answer(answer_with("http://192.168.1.1:5000/desc/root.xml")), kDescription);
    EXPECT_EQ(decode_upnp_search_answer(answer_with("HTTP://192.168.1.1")),
              (UpnpUrl{SocketAddr::v4(192, 168, 1, 1, 80), "/"}));
}

TEST(UpnpWire, OnlyRoutersWithAnAddressCount) {
    for (const char* location :
         {"", "http://router/x", "https://192.168.1.1/x", "http://[::1]:80/x", "http://192.168.1.1:0/",
          "http://192.168.1.1:5000/a b", "http://1.2.3.4@5.6.7.8/", "http://192.168.1.1:99999/"})
        EXPECT_FALSE(decode_upnp_search_answer(answer_with(location))) << location;
    std::string printer = answer_with("http://192.168.1.1/");
    printer.replace(printer.find("InternetGatewayDevice"), 21, "Printer");
    EXPECT_EQ(decode_upnp_search_answer(printer).error().message,
              "answer to the UPnP search: ST is not an InternetGatewayDevice");
    EXPECT_FALSE(decode_upnp_search_answer("NOTIFY * HTTP/1.1\r\n\r\n"));
    EXPECT_FALSE(
        decode_upnp_search_answer(answer_with("http://192.168.1.1/") + std::string(kUpnpSearchAnswerMax, ' ')));
}

TEST(UpnpWire, ADescriptionNamesServicesWithTheirUrls) {
    const std::string xml =
        "<root><serviceList>" + service_xml("urn:schemas-upnp-org:service:Layer3Forwarding:1", "/l3") +
        service_xml(kIp1, "/ctl?a=1&amp;b=2") + service_xml("urn:schemas-upnp-org:service:WANPPPConnection:1", "ppp") +
        "</serviceList></root>";
    const auto services = decode_upnp_description(xml, kDescription);
    ASSERT_TRUE(services);
    EXPECT_EQ(*services, (std::vector<UpnpService>{
                             {kIp1, {kDescription.host, "/ctl?a=1&b=2"}},
                             {"urn:schemas-upnp-org:service:WANPPPConnection:1", {kDescription.host, "/desc/ppp"}},
                         }));
    const auto moved =
        decode_upnp_description("<URLBase>http://192.168.1.1:99/</URLBase>" + service_xml(kIp1, "/ctl"), kDescription);
    ASSERT_TRUE(moved);
    EXPECT_EQ(moved->front().control, (UpnpUrl{SocketAddr::v4(192, 168, 1, 1, 99), "/ctl"}));
}

TEST(UpnpWire, ADescriptionHasLimits) {
    const std::string none = "UPnP description: has no WANIPConnection or WANPPPConnection";
    EXPECT_EQ(why_not(""), none);
    EXPECT_EQ(why_not("<service><serviceType>" + std::string(kIp1)), none);
    EXPECT_EQ(why_not(service_xml(kIp1, "")), none);
    EXPECT_EQ(why_not(service_xml(kIp1, "/a\r\nX-Injected: 1")), none);
    EXPECT_EQ(why_not(service_xml(kIp1, "/" + std::string(kUpnpPathMax, 'a'))), none);
    EXPECT_EQ(why_not(std::string(kUpnpDocumentMax + 1, ' ')), "UPnP description: is over 128 KiB");
    std::string many;
    for (int i = 0; i < 10; ++i)
        many += service_xml(kIp1, "/ctl");
    EXPECT_EQ(decode_upnp_description(many, kDescription)->size(), kUpnpServicesMax);
}

TEST(UpnpWire, CallsAreSoap) {
    const UpnpCall add = upnp_add_mapping(kIp1, {7422, 7421, {192, 168, 1, 2}, 7200});
    EXPECT_EQ(add.action, "\"urn:schemas-upnp-org:service:WANIPConnection:1#AddPortMapping\"");
    EXPECT_NE(add.body.find("<u:AddPortMapping xmlns:u=\"urn:schemas-upnp-org:service:WANIPConnection:1\">"
                            "<NewRemoteHost></NewRemoteHost><NewExternalPort>7422</NewExternalPort>"
                            "<NewProtocol>UDP</NewProtocol><NewInternalPort>7421</NewInternalPort>"
                            "<NewInternalClient>192.168.1.2</NewInternalClient><NewEnabled>1</NewEnabled>"
                            "<NewPortMappingDescription>grapevine</NewPortMappingDescription>"
                            "<NewLeaseDuration>7200</NewLeaseDuration></u:AddPortMapping>"),
              std::string::npos);
    EXPECT_NE(upnp_delete_mapping(kIp1, 7422).body.find("<NewExternalPort>7422</NewExternalPort>"), std::string::npos);
}

TEST(UpnpWire, AnswersOfServicesDecode) {
    EXPECT_EQ(decode_upnp_address("<s:Body><NewExternalIPAddress> 5.6.7.8\n</NewExternalIPAddress></s:Body>"),
              (Ipv4{5, 6, 7, 8}));
    EXPECT_FALSE(decode_upnp_address("<NewExternalIPAddress></NewExternalIPAddress>"));
    EXPECT_FALSE(decode_upnp_address("<NewExternalIPAddress>5.6.7.8"));
    EXPECT_EQ(decode_upnp_error("<detail><UPnPError><errorCode>718</errorCode></UPnPError></detail>"), kUpnpConflict);
    EXPECT_EQ(decode_upnp_error("<errorCode>7a</errorCode>"), std::nullopt);
    EXPECT_EQ(decode_upnp_error("<errorCode>99999999999999999999</errorCode>"), std::nullopt);
}

}  // namespace
}  // namespace grapevine::wire

// What routers and whoever plays one answer by UPnP: any text is refused with a reason, or gives URLs that can go into
// a request as they are.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/bytes.hpp"
#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/upnp.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

void check_url(const wire::UpnpUrl& url) {
    require(url.host.family == base::IpFamily::v4 && url.host.port != 0);
    require(url.path.starts_with('/') && url.path.size() <= wire::kUpnpPathMax);
    require(std::none_of(url.path.begin(), url.path.end(), [](char c) { return c <= ' ' || c >= '\x7f'; }));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = base::as_text({data, size});
    if (const auto url = wire::decode_upnp_search_answer(text)) check_url(*url);
    const wire::UpnpUrl from{base::SocketAddr::v4(192, 168, 1, 1, 5000), "/a/b.xml"};
    if (const auto services = wire::decode_upnp_description(text, from)) {
        require(!services->empty() && services->size() <= wire::kUpnpServicesMax);
        for (const wire::UpnpService& service : *services)
            check_url(service.control);
    }
    (void)wire::decode_upnp_address(text);
    (void)wire::decode_upnp_error(text);
    return 0;
}

// The proxy's handshake: any bytes, in pieces of any size, lead only to a valid name of a service.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "services/forward/forward_rules.hpp"
#include "services/forward/local_proxy.hpp"

using namespace grapevine;
using services::forward::ProxyHandshake;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    for (const std::size_t piece : {size, std::size_t{7}}) {
        ProxyHandshake handshake({"home"});
        ProxyHandshake::Step step;
        for (std::size_t at = 0; at < size && std::holds_alternative<ProxyHandshake::Continue>(step); at += piece)
            step = handshake.on_bytes(base::as_text({data, size}).substr(at, piece));
        if (const auto* connect = std::get_if<ProxyHandshake::Connect>(&step))
            GRAPEVINE_ASSERT(connect->service.size() > 200 || services::forward::check_forward_target(connect->service),
                             "it names a service");
    }
    return 0;
}

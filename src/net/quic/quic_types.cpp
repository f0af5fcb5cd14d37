#include "net/quic/quic_types.hpp"

#include "base/encoding.hpp"
#include "net/quic/tls.hpp"

namespace grapevine::quic {

base::Status check(const Config& config) {
    if (config.alpns.size() > kAlpnsMax) {
        return base::invalid("ALPN '" + base::printable(config.alpns[kAlpnsMax]) + "': one too many, at most " +
                             std::to_string(kAlpnsMax) + " can be served, gossip's and the mesh's included");
    }
    for (const std::string& alpn : config.alpns) {
        if (alpn.empty() || alpn.size() > kAlpnBytesMax) {
            return base::invalid("ALPN '" + base::printable(alpn) + "': has 1 to " + std::to_string(kAlpnBytesMax) +
                                 " bytes, not " + std::to_string(alpn.size()));
        }
    }
    return {};
}

}  // namespace grapevine::quic

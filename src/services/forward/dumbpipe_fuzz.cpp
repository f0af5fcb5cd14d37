// A dumbpipe's stream, cut anywhere: what follows the greeting is passed on unchanged, and nothing without a greeting.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "services/forward/dumbpipe.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const std::size_t piece = 1 + data[0] % 8U;
    const std::string text = base::to_text({data + 1, size - 1});
    services::forward::DumbpipeReader reader(quic::Origin::incoming);
    std::string passed;
    for (std::size_t at = 0; at < text.size(); at += piece) {
        quic::Event event = quic::StreamData{{}, {0}, base::to_bytes(text.substr(at, piece))};
        const auto read = reader.read(event);
        if (!read) break;
        if (*read) passed += base::to_text(std::get<services::StreamBytes>(**read).data);
    }
    const bool greets = text.starts_with(services::forward::kDumbpipeGreeting);
    GRAPEVINE_ASSERT(passed == (greets ? text.substr(services::forward::kDumbpipeGreeting.size()) : ""),
                     "only the greeting is dropped");
    return 0;
}

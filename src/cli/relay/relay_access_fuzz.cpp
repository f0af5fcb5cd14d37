// The file that says who may use a relay: what is accepted lets somebody in, and not everyone.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "cli/relay/relay_access.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto access = grapevine::apps::parse_relay_access(grapevine::base::as_text({data, size}));
    if (access && (access->everyone() || !std::is_sorted(access->ids.begin(), access->ids.end()))) std::abort();
    return 0;
}

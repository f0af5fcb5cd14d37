// The variables of a service manager: any text gives a usable object, with warnings that are one line each.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "platform/process/service_manager.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string text(base::as_text({data, size}));
    const std::size_t half = text.find('\n');
    const std::string period = text.substr(0, half);
    const std::string address = half == std::string::npos ? "/x" : text.substr(half + 1);
    std::vector<std::string> warnings;
    const io::ServiceManager manager(
        [&](const char* name) -> const char* {
            const std::string_view wanted = name;
            return wanted == "WATCHDOG_USEC" ? period.c_str() : wanted == "NOTIFY_SOCKET" ? address.c_str() : nullptr;
        },
        1, warnings);
    const auto every = manager.sign_every();
    GRAPEVINE_ASSERT(!every || (manager.is_present() && *every >= io::ServiceManager::kSignEveryMin), "no busy loop");
    for (const std::string& line : warnings)
        GRAPEVINE_ASSERT(line.find('\n') == std::string::npos, "a warning is one line");
    GRAPEVINE_ASSERT(io::status_assignment(text).find('\n') == std::string::npos, "a status is one line");
    return 0;
}

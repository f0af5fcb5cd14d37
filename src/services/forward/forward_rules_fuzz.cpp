// Rules of forwarding: any text is parsed or refused with a message, and an address reads back as it is shown.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "services/forward/forward_rules.hpp"
#include "services/forward/saved_rules.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string text = base::to_text({data, size});
    if (const auto addr = wire::StreamAddr::parse(text))
        GRAPEVINE_ASSERT(wire::StreamAddr::parse(addr->text()) == addr, "an address survives being shown");
    for (const services::forward::ForwardTexts& texts : {services::forward::ForwardTexts{.expose = {text}},
                                                         {.expose = {"s=1"}, .allow = {"s=" + text}},
                                                         {.forward = {text}}}) {
        const auto rules = services::forward::parse_forward_rules(texts);
        GRAPEVINE_ASSERT(rules || rules.error().message.find('\n') == std::string::npos, "a refusal is one line");
    }
    if (const auto saved = services::forward::decode_saved_rules("file", text))
        GRAPEVINE_ASSERT(services::forward::decode_saved_rules("file", encode_saved_rules(*saved)).has_value(),
                         "saved rules can be read back");
    return 0;
}

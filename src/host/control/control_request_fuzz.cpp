// Requests of the control socket: any bytes are decoded or refused with a message, and the refusal is one line of JSON.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "host/control/control_request.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/node_registry.hpp"
#include "host/control/supervisor_registry.hpp"
#include "host/events/event_clients.hpp"
#include "services/admission/wire/card.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = base::as_text({data, size});
    const auto request = host::decode_control_request(text);
    if (!request) {
        const std::string answer = services::encode_control_error(request.error());
        GRAPEVINE_ASSERT(!request.error().message.empty(), "a refusal says why");
        GRAPEVINE_ASSERT(answer.find('\n') == std::string::npos, "an answer is one line");
    }
    if (request && request->operation().name == "fault") (void)host::decode_fault(*request);
    if (const auto card = wire::parse_card(text))
        GRAPEVINE_ASSERT(card->authority.has_value(), "a card names an authority");
    if (const auto frame = host::peek_client_frame({data, size}); frame && *frame)
        GRAPEVINE_ASSERT(host::kClientFrameHeadBytes + (*frame)->size() <= size, "a frame lies within what has come");
    if (const auto record = host::decode_record<host::NodeRecord>(text); record) {
        const auto again = host::decode_record<host::NodeRecord>(host::encode_record(*record));
        GRAPEVINE_ASSERT(again && *again == *record, "a record survives its encoding");
    }
    if (const auto record = host::decode_record<host::SupervisorRecord>(text); record) {
        const auto again = host::decode_record<host::SupervisorRecord>(host::encode_record(*record));
        GRAPEVINE_ASSERT(again && *again == *record, "a record survives its encoding");
    }
    return 0;
}

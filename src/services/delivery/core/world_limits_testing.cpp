// Limits so narrow that a few messages reach each of them.

#include "services/delivery/core/world_testing.hpp"

namespace grapevine::delivery::testing {

OutboxConfig narrow_outbox() {
    OutboxConfig config;
    config.messages_max = 40;
    config.name_messages_max = 30;
    config.peer_messages_max = 20;
    config.bytes_max = config.name_bytes_max = config.peer_bytes_max = 100'000;
    config.burst_bytes = 2000;
    config.large_above = 800;
    config.name_quantum = 300;
    return config;
}

InboxConfig narrow_inbox(std::uint64_t seed) {
    InboxConfig config;
    config.sessions_max = seed % 5 == 0 ? 1 : 3;
    config.idle_messages = 2;
    config.open_messages_max = 12;
    config.open_bytes_max = 4 * 65536;
    config.sender_messages_max = 8;
    config.sender_bytes_max = 2 * 65536;
    config.idle_after = 500ms;
    config.ids_max = seed % 2 == 0 ? 16 : 60;
    config.sender_ids_max = seed % 2 == 0 ? 12 : 50;
    config.reply_bytes_max = 6000;
    config.sender_reply_bytes_max = 4000;
    config.large_bytes_max = 8000;
    config.sender_large_bytes_max = 6000;
    config.senders_max = 20;
    config.lane_retention = 5s;  // Longer than anything is on its way here.
    return config;
}

}  // namespace grapevine::delivery::testing

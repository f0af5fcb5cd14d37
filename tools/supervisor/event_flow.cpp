#include "tools/supervisor/event_flow.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"
#include "cli/events/frames.hpp"
#include "cli/shared/json_rows.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::apps {

EventFlow::EventFlow(io::Runtime& runtime, EventsShown names, std::filesystem::path from, std::filesystem::path to,
                     std::uint64_t rate)
    : runtime_(runtime),
      shown_(std::move(names)),
      publisher_{std::move(from)},
      subscriber_{std::move(to)},
      rate_(rate) {
    tick();
}

// Skips events that fall due while the publisher is not ready.
void EventFlow::tick() {
    timer_.after(runtime_, kTick, {}, [this] { tick(); });
    constexpr std::uint64_t kTicksPerSecond = std::chrono::seconds(1) / kTick;
    const std::uint64_t due = (ticks_ + 1) * rate_ / kTicksPerSecond - ticks_ * rate_ / kTicksPerSecond;
    ++ticks_;
    const bool can_publish = publisher_.has_begun && publisher_.out.empty() && !cursor_.empty();
    for (std::uint64_t left = can_publish ? due : 0; left > 0; --left)
        append_client_frame(publisher_.out, R"({"order":)" + std::to_string(++made_) + "}");
    exchange(publisher_, R"({"op":"pub","topic":")" + shown_.topic + "\"}");
    exchange(subscriber_, R"({"op":"sub","cursor":true,"pattern":")" + shown_.topic + "\"}");
}

void EventFlow::exchange(End& end, const std::string& request) {
    if (!end.client) {
        auto client = host::ControlClient::connect(end.data_dir, kTick);
        if (!client) return;
        end = {end.data_dir, std::move(*client), false, request + '\n'};
    }
    end.out.erase(0, io::send_some(end.client->fd(), base::as_bytes(end.out)).bytes);
    auto line = end.client->try_line();
    for (; line && *line; line = end.client->try_line())
        take(end, **line);
    if (!line) end = {end.data_dir};
}

void EventFlow::take(End& end, const std::string& text) {
    const auto line = base::parse_json_object("node", text).value_or(boost::json::object());
    if (flag_in(line, "ok") && !std::exchange(end.has_begun, true)) {
        if (&end == &publisher_) stored_before_ = shown_.stored;
        if (&end == &subscriber_) append_client_frame(end.out, cursor_);
        if (&end == &subscriber_) shown_.received = received_at_cursor_;
    }
    if (line.contains("stored")) shown_.stored = stored_before_ + number_in(line, "stored");
    const std::string kind = text_in(line, "event");
    shown_.received += kind == "message" ? 1U : 0U;
    shown_.gaps += kind == "gap" ? 1U : 0U;
    if (kind != "cursor") return;
    cursor_ = text_in(line, "cursor");
    received_at_cursor_ = shown_.received;
}

}  // namespace grapevine::apps

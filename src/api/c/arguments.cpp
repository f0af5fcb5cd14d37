#include "api/c/arguments.hpp"

#include <algorithm>
#include <cstring>

#include "base/utf8.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::capi {

namespace {

constexpr std::size_t kOptionsBytesMax = 4096;  // A larger struct size was probably left uninitialised.

// The caller's structure may be of an older or a newer release, as with Linux's copy_struct_from_user().
template <typename Options>
Options copy_of(const Options* given) {
    Options options{};
    if (given == nullptr) return options;
    const std::size_t size = given->size;
    if (size < sizeof size || size > kOptionsBytesMax || size % alignof(Options) != 0)
        refuse("options.size", "must be the size of the structure, not " + std::to_string(size));
    const std::string_view bytes(reinterpret_cast<const char*>(given), size);
    if (bytes.find_first_not_of('\0', sizeof options) != std::string_view::npos)
        refuse("options", "have a member that this release of the library does not know");
    std::memcpy(&options, given, std::min(size, sizeof options));
    return options;
}

std::chrono::sys_time<std::chrono::nanoseconds> time_of(std::int64_t from_ms) {
    if (from_ms < 0 || from_ms > std::chrono::nanoseconds::max() / std::chrono::milliseconds(1))
        refuse("options.from_ms", "is not a Unix time in milliseconds");
    return std::chrono::sys_time<std::chrono::nanoseconds>(std::chrono::milliseconds(from_ms));
}

}  // namespace

void refuse(std::string_view argument, std::string_view why) {
    throw Failure{GRAPEVINE_INVALID, std::string(argument) + ": " + std::string(why)};
}

void require(std::string_view argument, const void* pointer) {
    if (pointer == nullptr) refuse(argument, "is NULL");
}

std::string text_of(std::string_view argument, const char* text, std::size_t bytes_max) {
    require(argument, text);
    std::size_t length = 0;
    while (length <= bytes_max && text[length] != '\0')
        ++length;
    const std::string_view view(text, length);
    if (view.size() > bytes_max) refuse(argument, "is longer than " + std::to_string(bytes_max) + " bytes");
    if (!base::is_utf8(view)) refuse(argument, "is not UTF-8");
    return std::string(view);
}

std::string_view data_of(std::string_view argument, const void* data, std::size_t size) {
    if (size == 0) return {};
    require(argument, data);
    if (size > wire::kLargePayloadMax) refuse(argument, "has " + std::to_string(size) + " bytes, more than 16 MiB");
    return {static_cast<const char*>(data), size};
}

DeliveryOptions options_of(const grapevine_send_options* given) {
    const auto [size, timeout_ms, flags, traceparent] = copy_of(given);
    if ((flags & ~std::uint32_t{GRAPEVINE_IDEMPOTENT | GRAPEVINE_ORDERED}) != 0)
        refuse("options.flags", "has an unknown flag");
    DeliveryOptions options;
    if (timeout_ms != 0) options.deadline = std::chrono::milliseconds(timeout_ms);
    if ((flags & GRAPEVINE_IDEMPOTENT) != 0) options.repetition = DeliveryOptions::Repetition::idempotent;
    if ((flags & GRAPEVINE_ORDERED) != 0) options.ordering = DeliveryOptions::Ordering::lane;
    if (traceparent != nullptr) options.traceparent = text_of("options.traceparent", traceparent);
    return options;
}

ServiceOptions options_of(const grapevine_serve_options* given) {
    const auto [size, concurrency, queue_max, payload_max, allow] = copy_of(given);
    ServiceOptions options;
    for (const char* const* who = allow; who != nullptr && *who != nullptr; ++who)
        options.allow.push_back(text_of("options.allow", *who));
    if (concurrency != 0) options.concurrency = concurrency;
    if (queue_max != 0) options.queue_max = queue_max;
    if (payload_max != 0) options.payload_max = std::min<std::uint64_t>(payload_max, options.payload_max);
    return options;
}

PublishOptions options_of(const grapevine_publish_options* given) {
    const auto [size, headers, header_count, copies] = copy_of(given);
    if (header_count > wire::kEventHeadersMax)
        refuse("options.header_count", "is more than " + std::to_string(wire::kEventHeadersMax));
    if (header_count > 0) require("options.headers", headers);
    PublishOptions options{.copies = copies};
    for (const grapevine_field& header : std::span(headers, header_count)) {
        options.headers.emplace_back(text_of("options.headers: a name", header.name),
                                     data_of("options.headers: a value", header.value.data, header.value.size));
    }
    if (const auto checked = wire::check_event(0, options.headers); !checked)
        refuse("options.headers", checked.error().message);
    return options;
}

ReadOptions options_of(const grapevine_subscribe_options* given) {
    const auto [size, from_ms, cursor, flags] = copy_of(given);
    if ((flags & ~std::uint64_t{GRAPEVINE_PACKED | GRAPEVINE_LAST}) != 0)
        refuse("options.flags", "has an unknown flag");
    ReadOptions options;
    options.is_packed = (flags & GRAPEVINE_PACKED) != 0;
    if (from_ms > 0) options.from = from_ms == 1 ? SubscribeOptions::From::start : SubscribeOptions::From::time;
    options.time = time_of(from_ms);
    if ((flags & GRAPEVINE_LAST) != 0 && from_ms != 0) refuse("options.from_ms", "must be 0 with GRAPEVINE_LAST");
    if ((flags & GRAPEVINE_LAST) != 0) options.from = SubscribeOptions::From::last;
    if (cursor != nullptr) options.cursor = text_of("options.cursor", cursor, wire::kCursorTextMax);
    return options;
}

GroupOptions options_of(const grapevine_group_options* given) {
    const auto [size, from_ms, concurrency, attempts, ack_wait_ms] = copy_of(given);
    GroupOptions options;
    if (from_ms != 0) options.from = from_ms == -1 ? SubscribeOptions::From::now : SubscribeOptions::From::time;
    if (from_ms != -1) options.time = time_of(from_ms);
    if (concurrency != 0) options.concurrency = concurrency;
    if (attempts != 0) options.attempts = attempts;
    if (ack_wait_ms != 0)
        options.ack_wait = std::chrono::milliseconds(std::min<std::uint64_t>(ack_wait_ms, 1ULL << 40U));
    return options;
}

}  // namespace grapevine::capi

#pragma once

// Checks and copies the arguments of C functions. Each function throws a Failure that names the argument.

#include <string>
#include <string_view>

#include "api/c/event_reader.hpp"

namespace grapevine::capi {

inline constexpr std::size_t kTextBytesMax = 4096;  // As PATH_MAX.

[[noreturn]] void refuse(std::string_view argument, std::string_view why);
void require(std::string_view argument, const void* pointer);
[[nodiscard]] std::string text_of(std::string_view argument, const char* text, std::size_t bytes_max = kTextBytesMax);
// Up to 16 MiB. NULL is allowed with size 0.
[[nodiscard]] std::string_view data_of(std::string_view argument, const void* data, std::size_t size);

[[nodiscard]] DeliveryOptions options_of(const grapevine_send_options* given);
[[nodiscard]] ServiceOptions options_of(const grapevine_serve_options* given);
[[nodiscard]] PublishOptions options_of(const grapevine_publish_options* given);
[[nodiscard]] ReadOptions options_of(const grapevine_subscribe_options* given);
[[nodiscard]] GroupOptions options_of(const grapevine_group_options* given);

}  // namespace grapevine::capi

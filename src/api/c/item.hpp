#pragma once

// The errors and items of the C interface, each packed into one allocation.

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <grapevine.h>
#include <grapevine/node.hpp>

namespace grapevine::capi {

using Handle = grapevine_handle;
using Clock = std::chrono::steady_clock;

// Thrown internally, and converted to a grapevine_error at the C boundary.
struct Failure {
    grapevine_code code = GRAPEVINE_FAILED;
    std::string message;
};
[[nodiscard]] Failure failure_of(const Error& error);
// Converts the current exception. Call only in a catch block.
[[nodiscard]] Failure current_failure();

template <typename T>
T value_of(Result<T>&& result) {
    if (!result) throw failure_of(result.error());
    if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// A failure crosses threads as a value, so that they share no exception object.
template <typename T>
using Outcome = tl::expected<T, Failure>;

template <typename Work, typename T = std::invoke_result_t<Work>>
Outcome<T> outcome_of(Work work) try {
    if constexpr (std::is_void_v<T>)
        return work(), Outcome<T>();
    else
        return work();
} catch (...) {
    return tl::unexpected(current_failure());
}

template <typename T>
T value_of(Outcome<T>&& outcome) {
    if (!outcome) throw std::move(outcome.error());
    if constexpr (!std::is_void_v<T>) return std::move(*outcome);
}

[[nodiscard]] constexpr std::uint32_t flag_if(grapevine_flag flag, bool holds) {
    return holds ? static_cast<std::uint32_t>(flag) : 0U;
}

// A class of queued items. Each lane has its own limit (mailbox.cpp), so that none can crowd out another.
enum class Lane : std::uint8_t { none, messages, events, reads, writes, accepted, changes, log, count_ };

// What an item counts against its lane's limit until it is received.
struct Charge {
    Lane lane = Lane::none;
    std::size_t bytes = 0;
    Handle handle = 0;  // The handle being read, written or watched.
};

// grapevine_item with owned members.
struct Item {
    grapevine_kind kind = GRAPEVINE_DONE;
    std::uint64_t tag = 0;
    Handle handle = 0;
    std::uint32_t code = GRAPEVINE_OK;
    std::uint32_t flags = 0;
    std::string name{}, peer{}, peer_name{}, data{};
    Position position{};
    std::int64_t time_ms = 0;
    Headers fields{};
    Charge charge{};
    Answerer answerer{};  // Set if the item is an incoming message.
};

// Free the results with release(). Packing an error succeeds even when out of memory; the others throw bad_alloc.
[[nodiscard]] grapevine_batch* pack(const std::vector<Item>& items);
[[nodiscard]] char* pack(std::string_view text);
[[nodiscard]] grapevine_error* pack(grapevine_code code, std::string_view message) noexcept;
void release(const void* memory);

// Returns a value unique among all nodes and handles of the process.
[[nodiscard]] Handle fresh_handle();

}  // namespace grapevine::capi

#pragma once

// When to look for a direct path to one relayed peer, and how hard. As in Tailscale, a search follows traffic, so a
// connection that was made for a search never causes another one.
//
// Rules
//  1. There is no search for a short-lived connection that only carries the mesh's maintenance traffic.
//  2. For a neighbour, and for any data of an application, the search is *light*: it involves only the peer.
//  3. Once data has flowed for kSustainedAfter, the search is *thorough*: it may dial witnesses and guess ports.
//  4. Searches are repeated while their reason lasts, with a backoff up to kSearchPauseMax. The backoff begins again
//     when the network changes, and with the first thorough search.
//  5. Between two symmetric NATs that never had a direct path, searches end after kSearchesBeforeGivingUp, until the
//     network changes. The first ones may still succeed, in a common network or by IPv6.

#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace grapevine::paths {

// Data that flows for this long justifies a thorough search. Our own choice: longer than a request and its reply take.
inline constexpr base::Duration kSustainedAfter = std::chrono::milliseconds(500);
inline constexpr base::Duration kSearchPauseMin = std::chrono::seconds(1);
inline constexpr base::Duration kSearchPauseMax = std::chrono::minutes(10);
inline constexpr std::uint32_t kSearchesBeforeGivingUp = 4;

enum class SearchEffort : std::uint8_t { none, light, thorough };
enum class RouterPair : std::uint8_t { unknown, both_symmetric };

// Returns the backoff after this many failed searches.
base::Duration search_pause(std::uint32_t searches);

class PathSearch {
public:
    // Call when a better path is needed. The first search does not begin before `earliest`.
    void restart(base::TimePoint earliest);
    // A direct path works.
    void stop();

    void on_linked(base::TimePoint now);
    void on_data(base::TimePoint now);
    void on_routers(RouterPair routers) { routers_ = routers; }

    [[nodiscard]] std::optional<base::TimePoint> due() const;
    // Counts the search that is due, and returns its effort.
    SearchEffort begin(base::TimePoint now);

    [[nodiscard]] std::uint32_t searches() const { return searches_; }                 // Since the backoff began.
    [[nodiscard]] std::optional<base::TimePoint> data_at() const { return data_at_; }  // When data was last relayed.
    [[nodiscard]] RouterPair routers() const { return routers_; }

private:
    std::optional<base::TimePoint> next_at_;
    std::optional<base::TimePoint> data_since_;
    std::optional<base::TimePoint> data_at_;
    SearchEffort for_data_ = SearchEffort::none;  // The effort warranted by data since the last search.
    RouterPair routers_ = RouterPair::unknown;
    std::uint32_t searches_ = 0;
    bool is_linked_ = false;
    bool was_thorough_ = false;
    bool was_direct_ = false;
};

}  // namespace grapevine::paths

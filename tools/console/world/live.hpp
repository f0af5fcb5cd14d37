#pragma once

// Streams the changes of the world to browsers as server-sent events (HTML Living Standard, "Server-sent events"). It
// is sans-IO: the output is a list of effects.
//
// Rules
//  1. A browser names its version, and gets all changes since. If that version is too old, it gets `reset` and fetches
//     the whole world again.
//  2. Changes are batched for kEvery. Each batch is encoded twice at most: with the overlay's links and without.
//  3. `id:` is the version, so Last-Event-ID resumes a broken connection. The timeline, messages and experiments are
//     not resumed; the page fetches their past itself.
//  4. A delta larger than kDeltaMax becomes a `reset`.
//  5. A `beat` is sent every kAlive, so a page can tell when its data is stale.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "tools/console/http/http_message.hpp"
#include "tools/console/world/world.hpp"
#include "tools/console/world/world_json.hpp"

namespace grapevine::console {

class Live {
public:
    static constexpr base::Duration kEvery = std::chrono::milliseconds(100);
    static constexpr base::Duration kAlive = std::chrono::seconds(2);
    static constexpr std::size_t kDeltaMax =
        1536U * 1024U;  // Fits three seconds of 10,000 nodes with 500 changes a second.

    struct Push {
        httpd::HttpExchange to;
        std::string text;
    };
    using Effects = std::vector<Push>;

    struct Counters {
        std::uint64_t deltas = 0, resets = 0;
    };

    // `facts` returns the supervisor's current state, which is sent with each delta.
    Live(const World& world, std::function<ConsoleFacts()> facts) : world_(world), facts_(std::move(facts)) {}

    // Adds a browser. `after` is the version it already has, if any.
    void on_open(httpd::HttpExchange browser, std::optional<Version> after, Overlay overlay, const Moment& at,
                 Effects& out);
    void on_close(httpd::HttpExchange browser) { browsers_.erase(browser); }
    // The world may have changed.
    void on_change(const Moment& at);
    void on_deadline(const Moment& at, Effects& out);
    // Returns nullopt while no browser is connected.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t browsers() const { return browsers_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    [[nodiscard]] std::string catch_up(std::optional<Version> after, Overlay overlay, const Moment& at);
    [[nodiscard]] std::string news(Overlay overlay, const Moment& at);
    // Sends each browser the pending changes (if `with_news`), then `more`.
    void tell(bool with_news, const std::string& more, const Moment& at, Effects& out);
    void remember(const Moment& at);

    [[nodiscard]] std::string delta(Version since, Overlay overlay, const Moment& at) const;

    const World& world_;
    std::function<ConsoleFacts()> facts_;
    std::map<httpd::HttpExchange, Overlay> browsers_;
    Version sent_ = 0;  // This and the next three record what all browsers have been sent.
    std::uint64_t sent_event_ = 0;
    std::uint64_t sent_sample_ = 0;
    std::uint64_t sent_experiment_ = 0;
    base::TimePoint last_{};
    std::optional<base::TimePoint> due_;
    base::TimePoint beat_at_{};
    Counters counters_;
};

}  // namespace grapevine::console

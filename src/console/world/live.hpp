#pragma once

// The world's changes to browsers, by server-sent events (HTML Living Standard, "Server-sent events"). Sans-IO: what is
// to be sent comes as effects.
//
// Rules
//  1. A browser names the version that it has; it gets what changed since, and then each change. One whose version is
//     not reached any more gets `reset` and the changes from now on: it asks for the whole world and goes on.
//  2. Changes are gathered for kEvery, so that a burst costs one event. All browsers that want the overlay get the same
//     bytes, and so do all that do not.
//  3. `id:` is the version, so that Last-Event-ID goes on where the connection broke. What is not of the world's rows
//     (timeline, messages, experiments) begins with the connection: the page asks for what was before.
//  4. A delta over kDeltaMax becomes a `reset`.
//  5. A `beat` goes every kAlive, whatever else goes: a page that hears none for a while knows that it shows what is
//     old.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "console/world/world.hpp"
#include "console/world/world_json.hpp"
#include "io/http/server/http_message.hpp"

namespace grapevine::console {

class Live {
public:
    static constexpr base::Duration kEvery = std::chrono::milliseconds(100);
    static constexpr base::Duration kAlive = std::chrono::seconds(2);
    static constexpr std::size_t kDeltaMax =
        1536U * 1024U;  // Three seconds of 10,000 nodes of which 500 change in each.

    struct Push {
        httpd::HttpExchange to;
        std::string text;
    };
    using Effects = std::vector<Push>;

    struct Counters {
        std::uint64_t deltas = 0, resets = 0;
    };

    // `facts` gives the supervisor as it is, which goes with each delta.
    Live(const World& world, std::function<ConsoleFacts()> facts) : world_(world), facts_(std::move(facts)) {}

    // A browser that has `after`; nothing: it has none.
    void on_open(httpd::HttpExchange browser, std::optional<Version> after, Overlay overlay, const Moment& at,
                 Effects& out);
    void on_close(httpd::HttpExchange browser) { browsers_.erase(browser); }
    // The world may have changed.
    void on_change(const Moment& at);
    void on_deadline(const Moment& at, Effects& out);
    // Nothing while nobody looks.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t browsers() const { return browsers_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    [[nodiscard]] std::string catch_up(std::optional<Version> after, Overlay overlay, const Moment& at);
    [[nodiscard]] std::string news(Overlay overlay, const Moment& at);
    // To each browser, the news if `with_news`, and then `more`.
    void tell(bool with_news, const std::string& more, const Moment& at, Effects& out);
    void remember(const Moment& at);

    [[nodiscard]] std::string delta(Version since, Overlay overlay, const Moment& at) const;

    const World& world_;
    std::function<ConsoleFacts()> facts_;
    std::map<httpd::HttpExchange, Overlay> browsers_;
    Version sent_ = 0;  // These four: what all browsers have.
    std::uint64_t sent_event_ = 0;
    std::uint64_t sent_sample_ = 0;
    std::uint64_t sent_experiment_ = 0;
    base::TimePoint last_{};
    std::optional<base::TimePoint> due_;
    base::TimePoint beat_at_{};
    Counters counters_;
};

}  // namespace grapevine::console

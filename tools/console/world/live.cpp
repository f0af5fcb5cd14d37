#include "tools/console/world/live.hpp"

#include <algorithm>

#include <boost/json/serialize.hpp>

#include "base/json.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

// `data` is serialized on one line, so it has no newline that could end the event early.
std::string event_text(std::string_view event, Version id, const json::value& data) {
    return "event: " + std::string(event) + "\nid: " + std::to_string(id) + "\ndata: " + json::serialize(data) + "\n\n";
}

}  // namespace

void Live::on_open(httpd::HttpExchange browser, std::optional<Version> after, Overlay overlay, const Moment& at,
                   Effects& out) {
    tell(true, "", at, out);  // Flush changes to existing browsers, so that all are at the same version.
    beat_at_ = browsers_.empty() ? at.now + kAlive : beat_at_;
    browsers_[browser] = overlay;
    out.push_back({browser, "retry: 1000\n\n" + catch_up(after, overlay, at)});
}

void Live::tell(bool with_news, const std::string& more, const Moment& at, Effects& out) {
    std::map<Overlay, std::string> texts;
    for (const auto& [browser, overlay] : browsers_) {
        const auto [text, is_new] = texts.try_emplace(overlay);
        if (is_new) text->second = (with_news ? news(overlay, at) : "") + more;
        if (!text->second.empty()) out.push_back({browser, text->second});
    }
    if (with_news) remember(at);
}

void Live::remember(const Moment& at) {
    sent_ = world_.version();
    sent_event_ = world_.timeline().last_seq();
    sent_sample_ = world_.last_sample();
    sent_experiment_ = world_.last_experiment_news();
    last_ = at.now;
    due_.reset();
}

std::string Live::delta(Version since, Overlay overlay, const Moment& at) const {
    json::object data = delta_json(world_, since, at, overlay);
    data["supervisor"] = supervisor_json(facts_());
    return event_text("delta", world_.version(), data);
}

std::string Live::catch_up(std::optional<Version> after, Overlay overlay, const Moment& at) {
    if (after && world_.reaches(*after)) {
        std::string text = delta(*after, overlay, at);
        if (text.size() <= kDeltaMax) return text;
    }
    ++counters_.resets;
    return event_text("reset", world_.version(), json::object{{"version", world_.version()}});
}

void Live::on_change(const Moment& at) {
    const bool changed = world_.version() != sent_ || world_.timeline().last_seq() != sent_event_ ||
                         world_.last_sample() != sent_sample_ || world_.last_experiment_news() != sent_experiment_;
    if (changed && !due_ && !browsers_.empty()) due_ = std::max(at.now, last_ + kEvery);
}

std::string Live::news(Overlay overlay, const Moment& at) {
    std::string out;
    const Version version = world_.version();
    if (version != sent_) {
        std::string text = world_.reaches(sent_) ? delta(sent_, overlay, at) : "";
        if (text.empty() || text.size() > kDeltaMax) {
            ++counters_.resets;
            text = event_text("reset", version, json::object{{"version", version}});
        } else {
            ++counters_.deltas;
        }
        out += text;
    }
    if (const auto events = world_.timeline().after(sent_event_); !events.empty())
        out += event_text("timeline", version, timeline_json(events));
    if (const auto samples = world_.samples_after(sent_sample_); !samples.empty())
        out += event_text("messages", version, json::object{{"messages", base::array_of(samples, sample_json)}});
    if (const auto news = world_.experiment_news_after(sent_experiment_); !news.empty())
        out += event_text("experiments", version, experiment_news_json(news));
    return out;
}

void Live::on_deadline(const Moment& at, Effects& out) {
    if (browsers_.empty()) {
        due_.reset();
        return;
    }
    const bool is_due = due_ && *due_ <= at.now;
    std::string beat;
    if (beat_at_ <= at.now) {
        beat_at_ = at.now + kAlive;
        beat = event_text("beat", is_due ? world_.version() : sent_, json::object{{"now_unix_ms", at.wall.unix_ms}});
    }
    tell(is_due, beat, at, out);
}

std::optional<base::TimePoint> Live::next_deadline() const {
    if (browsers_.empty()) return std::nullopt;
    return due_ ? std::min(*due_, beat_at_) : beat_at_;
}

}  // namespace grapevine::console

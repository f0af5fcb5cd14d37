#include "cli/send/load_view.hpp"

#include "base/json.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

std::string share_text(std::uint64_t part, std::uint64_t all) {
    return all == 0 ? "-" : short_number(100.0 * static_cast<double>(part) / static_cast<double>(all)) + " %";
}

}  // namespace

LoadView read_load(const object& line) {
    LoadView out;
    out.elapsed_ms = number_in(line, "elapsed_ms");
    out.due = number_in(line, "due");
    out.submitted = number_in(line, "submitted");
    out.unanswered = number_in(line, "unanswered");
    out.acknowledged_per_s = real_in(line, "acknowledged_per_s");
    if (const object* ended = object_in(line, "ended")) {
        out.acknowledged = number_in(*ended, "acknowledged");
        for (const auto& entry : *ended)
            out.ended += number_in(*ended, entry.key());
    }
    if (const object* latency = object_in(line, "latency_us")) {
        out.p50_us = real_in(*latency, "p50");
        out.p90_us = real_in(*latency, "p90");
        out.p99_us = real_in(*latency, "p99");
        out.p999_us = real_in(*latency, "p999");
        out.max_us = real_in(*latency, "max");
    }
    if (const object* latency = object_in(line, "whole_latency_us")) {
        out.whole_p50_us = real_in(*latency, "p50");
        out.whole_p99_us = real_in(*latency, "p99");
    }
    return out;
}

std::string load_progress(const object& line) {
    const LoadView view = read_load(line);
    return duration_text(view.elapsed_ms) + "  " + short_number(view.acknowledged_per_s) + "/s  p50 " +
           milliseconds_text(view.p50_us) + "  p99 " + milliseconds_text(view.p99_us) + "  " +
           std::to_string(view.acknowledged) + " acknowledged  " + std::to_string(view.unanswered) + " under way";
}

std::vector<std::string> load_lines(const Terminal& terminal, const object& answer) {
    const LoadView view = read_load(answer);
    std::vector<std::string> out{std::to_string(view.submitted) + " submitted in " + duration_text(view.elapsed_ms) +
                                     ", " + short_number(view.acknowledged_per_s) + " acknowledged a second",
                                 "latency  p50 " + milliseconds_text(view.p50_us) + "  p90 " +
                                     milliseconds_text(view.p90_us) + "  p99 " + milliseconds_text(view.p99_us) +
                                     "  p99.9 " + milliseconds_text(view.p999_us) + "  max " +
                                     milliseconds_text(view.max_us)};
    std::vector<std::vector<Cell>> rows;
    if (const object* ended = object_in(answer, "ended")) {
        for (const auto& entry : *ended) {
            const std::string name(entry.key());
            const std::uint64_t count = number_in(*ended, name);
            if (count > 0) {
                const Tint tint = name == "acknowledged" ? Tint::good : Tint::warn;
                rows.push_back({{name, tint}, {std::to_string(count)}, {share_text(count, view.submitted)}});
            }
        }
    }
    const std::uint64_t lost = number_in(answer, "lost");
    rows.push_back({{"lost", lost == 0 ? Tint::plain : Tint::bad}, {std::to_string(lost)}, {"-"}});
    if (view.due > view.submitted)
        rows.push_back({{"never submitted", Tint::bad}, {std::to_string(view.due - view.submitted)}, {"-"}});
    for (std::string& line :
         table_lines(terminal, {{"OUTCOME"}, {"MESSAGES", Align::right}, {"SHARE", Align::right}}, std::move(rows))) {
        out.push_back(std::move(line));
    }
    return out;
}

LoadFollower::LoadFollower(io::Runtime& runtime, std::filesystem::path data_dir, std::string request)
    : runtime_(runtime), data_dir_(std::move(data_dir)), request_(std::move(request)) {
    open();
}

void LoadFollower::open() {
    view_ = {};
    stream_.open(data_dir_, {request_}, [this](const auto& line) { take(line); });
}

void LoadFollower::take(const base::Result<std::string>& line) {
    const auto object = line ? base::parse_json_object("node", *line) : tl::unexpected(line.error());
    if (object && object->contains("event")) {
        view_ = read_load(*object);
        return trouble_.clear();
    }
    const auto reply = read_reply(line);
    trouble_ = reply ? "the node ended the load" : reply.error().message;
    stream_.close();
    retry_.after(runtime_, kRetry, {}, [this] { open(); });
}

}  // namespace grapevine::apps

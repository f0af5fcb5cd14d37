#include "tools/commands/chaos/side_load.hpp"

#include <boost/json/serialize.hpp>

#include "api/toolkit/text.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "host/control/control.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kRound = 5s;
constexpr base::Duration kDeadline = 10s;                    // The deadline of each message.
constexpr base::Duration kEndMax = kRound + kDeadline + 5s;  // The longest wait for a round's results.
constexpr base::Duration kPause = 200ms;                     // Before another node is tried.

}  // namespace

base::Result<std::uint64_t> parse_side_load(std::string_view text) {
    constexpr std::string_view kKind = "delivery=", kUnit = "/s";
    if (!text.starts_with(kKind) || !text.ends_with(kUnit) || text.size() <= kKind.size() + kUnit.size())
        return base::invalid("--while: '" + base::printable(text) + "': want delivery=N/s, as in delivery=1000/s");
    text.remove_prefix(kKind.size());
    text.remove_suffix(kUnit.size());
    return base::parse_number("--while", text, 1, kSideLoadMax);
}

SideLoad::SideLoad(std::vector<Sender> senders, std::uint64_t rate) {
    for (std::size_t i = 0; i < senders.size(); ++i) {
        const std::uint64_t share = rate / senders.size() + (i < rate % senders.size() ? 1 : 0);
        if (share > 0) threads_.emplace_back([this, sender = std::move(senders[i]), share] { send(sender, share); });
    }
}

void SideLoad::add(const std::string& line) {
    const auto answer = base::parse_json_object("node", line);
    const std::lock_guard lock(mutex_);
    ++totals_.rounds;
    if (!answer || !flag_in(*answer, "ok")) {
        ++totals_.rounds_cut;
        return;
    }
    totals_.due += number_in(*answer, "due");
    totals_.submitted += number_in(*answer, "submitted");
    totals_.lost += number_in(*answer, "lost");
    if (const boost::json::object* ended = object_in(*answer, "ended"))
        for (const auto& [name, count] : *ended)
            if (count.is_number()) totals_.ended[std::string(name)] += count.to_number<std::uint64_t>();
}

void SideLoad::send(const Sender& sender, std::uint64_t rate) {
    const std::string request = boost::json::serialize(boost::json::object{{"op", "produce"},
                                                                           {"name", sender.to},
                                                                           {"rate", rate},
                                                                           {"duration_ms", kRound / 1ms},
                                                                           {"deadline_ms", kDeadline / 1ms},
                                                                           {"report_ms", 0}});
    for (std::size_t turn = 0; !is_over_; ++turn) {
        auto node = host::ControlClient::connect(sender.data_dirs[turn % sender.data_dirs.size()], 500ms);
        if (!node || !node->send(request, 500ms)) {
            std::unique_lock lock(mutex_);
            over_.wait_for(lock, kPause, [this] { return is_over_.load(); });
            continue;
        }
        const auto line = node->next_line(kEndMax);
        add(line.value_or(std::string()));
    }
}

LoadTotals SideLoad::stop() {
    {
        const std::lock_guard lock(mutex_);
        is_over_ = true;
    }
    over_.notify_all();
    for (std::thread& thread : threads_)
        thread.join();
    threads_.clear();
    return totals_;
}

}  // namespace grapevine::apps

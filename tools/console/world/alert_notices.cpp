#include "tools/console/world/alert_notices.hpp"

#include <utility>

namespace grapevine::console {
namespace {

AlertNotice notice_of(const World& world, const AlertRow& alert, const Moment& at) {
    AlertNotice notice{AlertNotice::Event::begins, alert, {}, {}, at.wall.unix_ms};
    const auto id = node_of(alert);
    if (const NodeRow* node = id ? world.nodes().find(*id) : nullptr; node != nullptr) {
        notice.node = node->digest.name;
        notice.mesh = node->digest.mesh;
    } else if (world.meshes().find(alert.subject) != nullptr) {
        notice.mesh = alert.subject;
    }
    return notice;
}

}  // namespace

std::string_view name(AlertNotice::Event event) {
    return event == AlertNotice::Event::begins ? "begins" : "ends";
}

boost::json::object notice_json(const AlertNotice& notice) {
    return {{"event", name(notice.event)},
            {"kind", notice.alert.kind},
            {"severity", name(notice.alert.severity)},
            {"subject", notice.alert.subject},
            {"node", notice.node},
            {"mesh", notice.mesh},
            {"text", notice.alert.text},
            {"since_unix_ms", notice.alert.since_unix_ms},
            {"unix_ms", notice.unix_ms}};
}

std::vector<AlertNotice> AlertNotices::look(const World& world, const Moment& at) {
    std::vector<AlertNotice> out;
    const Version since = std::exchange(seen_, world.version());
    if (!world.alerts().reaches(since)) {
        std::erase_if(standing_, [&](auto& item) {
            const bool gone = world.alerts().find(item.first) == nullptr;
            if (gone) end(std::move(item.second), at, out);
            return gone;
        });
    }
    world.alerts().gone_since(since, [&](const std::string& key) {
        if (auto known = standing_.extract(key)) end(std::move(known.mapped()), at, out);
    });
    world.alerts().changed_since(since, [&](const std::string& key, const AlertRow& alert) {
        const auto [standing, is_new] = standing_.try_emplace(key);
        standing->second.notice = notice_of(world, alert, at);
        if (is_new) {
            standing->second.due = at.now + kSteady;
            waiting_.emplace_back(standing->second.due, key);
        }
    });
    for (; !waiting_.empty() && waiting_.front().first <= at.now; waiting_.pop_front()) {
        const auto standing = standing_.find(waiting_.front().second);
        // The alert may have ended and begun again since it was queued.
        if (standing != standing_.end() && standing->second.due == waiting_.front().first) {
            standing->second.told = true;
            standing->second.notice.unix_ms = at.wall.unix_ms;
            out.push_back(standing->second.notice);
        }
    }
    return out;
}

void AlertNotices::end(OpenAlert standing, const Moment& at, std::vector<AlertNotice>& out) {
    if (standing.told) {
        standing.notice.event = AlertNotice::Event::ends;
        standing.notice.unix_ms = at.wall.unix_ms;
        out.push_back(std::move(standing.notice));
    }
}

std::vector<AlertNotice> AlertNotices::standing() const {
    std::vector<AlertNotice> out;
    for (const auto& [key, standing] : standing_)
        if (standing.told) out.push_back(standing.notice);
    return out;
}

std::optional<base::TimePoint> AlertNotices::next_deadline() const {
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.front().first);
}

}  // namespace grapevine::console

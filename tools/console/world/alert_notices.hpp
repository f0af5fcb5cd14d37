#pragma once

// Reports the alerts that began or ended since the last call.
//
// An alert is reported once when it has lasted kSteady, and once when it ends. Shorter ones are not reported, because
// even an orderly shutdown looks like trouble for a moment. A change of its text does not make it a new alert.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>

#include "tools/console/world/world.hpp"

namespace grapevine::console {

struct AlertNotice {
    enum class Event : std::uint8_t { begins, ends } event = Event::begins;
    AlertRow alert;
    std::string node;  // The name of the node that it is about, or empty.
    std::string mesh;
    std::uint64_t unix_ms = 0;
};

std::string_view name(AlertNotice::Event event);
// {"event":"begins","kind":..,"severity":..,"subject":..,"node":..,"mesh":..,"text":..,"since_unix_ms":..,"unix_ms":..}
boost::json::object notice_json(const AlertNotice& notice);

class AlertNotices {
public:
    static constexpr base::Duration kSteady = std::chrono::seconds(2);

    // Returns new notices in unspecified order. The cost is proportional to the number of changes.
    std::vector<AlertNotice> look(const World& world, const Moment& at);
    // Alerts that have been reported and are still active.
    [[nodiscard]] std::vector<AlertNotice> standing() const;
    // When to call look() again even if nothing changes.
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    struct OpenAlert {
        AlertNotice notice;
        base::TimePoint due{};  // When to report it.
        bool told = false;
    };

    void end(OpenAlert standing, const Moment& at, std::vector<AlertNotice>& out);

    std::map<std::string, OpenAlert> standing_;                    // By the alert's key; at most World::kAlertsMax.
    std::deque<std::pair<base::TimePoint, std::string>> waiting_;  // In the order in which they are due.
    Version seen_ = 0;
};

}  // namespace grapevine::console

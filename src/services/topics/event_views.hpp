#pragma once

// Events, gaps and topics as the control socket shows them (docs/reference/control-socket.md).

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>
#include "services/common/node_view.hpp"
#include "services/common/operation.hpp"
#include "services/topics/engine.hpp"

namespace grapevine::services {

class Topics;

// Encodes any item except a Description. An event's payload is left out.
boost::json::object json_of(const NodeView& view, const topics::Item& item);
boost::json::array json_of(const NodeView& view, const std::vector<topics::Awaited>& awaited);

// Asks all holders for their topics or newest events. Replies once all have answered, or after kLimit.
class TopicSurvey {
public:
    static constexpr base::Duration kLimit = std::chrono::milliseconds(2500);
    static constexpr std::size_t kTailEventsMax = 100;
    static constexpr std::size_t kTailBytesMax = 200;  // Of each payload.
    static constexpr std::size_t kRowsMax = 65536;

    struct Request {
        wire::Patterns patterns;
        std::uint64_t tail_ms = 0;  // If not 0, the result has the events of this period instead of the topics.
        const NodeView& view;
        Reply reply;
    };
    TopicSurvey(Topics& service, const Request& request, base::TimePoint now);

    // Processes what the holders have sent. Returns true once the survey has replied.
    [[nodiscard]] bool advance(base::TimePoint now);
    [[nodiscard]] base::TimePoint deadline() const { return deadline_; }

private:
    struct Held {
        wire::LogListed listed;
        std::uint64_t bytes = 0;
        wire::Shortfall shortfall;
        std::map<std::pair<base::EndpointId, wire::ReaderRole>, std::uint64_t> lags;
    };
    struct Found {  // Of one log.
        std::map<base::EndpointId, Held> holders;
        std::map<std::string, wire::TopicUse> topics;
    };

    void take(std::size_t index);
    void add(topics::Description& description);
    [[nodiscard]] CallResult answer() const;
    [[nodiscard]] boost::json::array topic_rows() const;
    [[nodiscard]] boost::json::object log_row(const wire::LogId& log, const Found& found) const;

    Topics& service_;
    const NodeView& view_;
    bool is_tail_;
    Reply reply_;
    std::optional<base::Error> error_;
    std::vector<topics::SubscriptionId> subscriptions_;
    std::set<std::size_t> caught_up_;
    std::map<wire::LogId, Found> logs_;
    std::size_t rows_ = 0;
    boost::json::array events_;
    base::TimePoint deadline_;
};

}  // namespace grapevine::services

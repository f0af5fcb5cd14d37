#pragma once

// Events, gaps and topics as the control socket shows them (docs/reference/control-socket.md).

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>

#include "host/events/event_desk.hpp"
#include "host/events/event_request.hpp"

namespace grapevine::io {

// An event without its payload, or any other item but a Description.
boost::json::object json_of(const Host& host, const topics::Item& item);
boost::json::array json_of(const Host& host, const std::vector<topics::Awaited>& awaited);

// Performs the purge. Returns the answer or the error.
std::string answer_purge(Host& host, const PurgeRequest& request);

// Asks all holders for their topics, or for their newest events, and answers when they have or kLimit has passed.
class TopicSurvey {
public:
    static constexpr base::Duration kLimit = std::chrono::milliseconds(2500);
    static constexpr std::size_t kTailEventsMax = 100;
    static constexpr std::size_t kTailBytesMax = 200;  // Of each payload.
    static constexpr std::size_t kRowsMax = 65536;

    // `host` outlives this. `done` is called once, in a turn of its own, and may destroy this.
    TopicSurvey(Host& host, const TopicsRequest& request, std::function<void(const std::string&)> done);
    ~TopicSurvey();
    TopicSurvey(const TopicSurvey&) = delete;
    TopicSurvey& operator=(const TopicSurvey&) = delete;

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
    void finish_at(base::TimePoint when);
    [[nodiscard]] std::string answer() const;
    [[nodiscard]] boost::json::array topic_rows() const;
    [[nodiscard]] boost::json::object log_row(const wire::LogId& log, const Found& found) const;

    Host& host_;
    bool is_tail_;
    std::function<void(const std::string&)> done_;
    std::optional<base::Error> error_;
    std::vector<topics::SubscriptionId> subscriptions_;
    std::set<std::size_t> caught_up_;
    std::map<wire::LogId, Found> logs_;
    std::size_t rows_ = 0;
    boost::json::array events_;
    TaskId timer_;
};

}  // namespace grapevine::io

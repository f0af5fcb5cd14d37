#pragma once

// Follows a running node through its control socket. It subscribes with `watch`, and sends a request only when its
// owner asks. It does not poll, so an idle node stays idle.
//
// Rules
//  1. The follower is open once the node has accepted `watch`. If the socket fails, or the node does not answer within
//     kAnswerWithin, it reconnects with a backoff from kRetryFirst to `retry_max`.
//  2. Equal requests in one turn are sent once. A request that is repeated while it is pending is sent again after its
//     answer.
//  3. Handlers must not destroy the follower.

#include <array>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/control.hpp"
#include "host/control/control_ask.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::io {

class NodeFollower {
public:
    static constexpr base::Duration kRetryFirst = std::chrono::milliseconds(100);
    static constexpr base::Duration kDeadline = std::chrono::milliseconds(500);  // Of a connect or a send.
    static constexpr base::Duration kAnswerWithin = std::chrono::seconds(5);

    enum class Query : std::uint8_t { status, directory };

    struct Handlers {
        std::function<void()> opened;
        std::function<void(const boost::json::object& event)> event;  // Not the answer to `watch`.
        std::function<void(Query question, std::string_view line)> answer;
        std::function<void(const base::Error& error)> lost;  // Called on each disconnect or failed connect.
    };

    NodeFollower(Runtime& runtime, std::filesystem::path data_dir, Handlers handlers,
                 base::Duration retry_max = kRetryFirst);
    ~NodeFollower();
    NodeFollower(const NodeFollower&) = delete;
    NodeFollower& operator=(const NodeFollower&) = delete;

    // Sends the query at the end of this turn. Does nothing while disconnected; ask again once the follower is open.
    void ask(Query question);
    // Like ask(), after `delay`, unless the query is sent earlier.
    void ask_later(Query question, base::Duration delay);
    // Whether the query is in flight. Events received meanwhile may be newer than its answer.
    [[nodiscard]] bool is_asking(Query question) const {
        return pending_[static_cast<std::size_t>(question)].ask != nullptr;
    }
    [[nodiscard]] bool is_open() const { return open_; }

private:
    struct Pending {
        bool wanted = false;
        std::unique_ptr<ControlAsk> ask;
        std::optional<TaskId> later;
    };

    void connect();
    void lose(const base::Error& error);
    void close();
    void on_line(std::string_view line);
    void on_watch();
    void pump();
    void begin(Query question);
    Pending& pending(Query question) { return pending_[static_cast<std::size_t>(question)]; }
    void cancel(std::optional<TaskId>& task);

    Runtime& runtime_;
    std::filesystem::path data_dir_;
    Handlers handlers_;
    base::Duration retry_max_;
    base::Duration retry_after_ = kRetryFirst;
    bool open_ = false;
    std::optional<ControlClient> client_;
    std::optional<WatchId> watch_;
    std::optional<TaskId> timer_;  // The next retry, or the timeout of `watch`.
    std::optional<TaskId> pump_;
    std::array<Pending, 2> pending_;
};

}  // namespace grapevine::io

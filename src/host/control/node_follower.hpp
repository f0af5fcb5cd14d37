#pragma once

// Follows a running node, local or remote, through a control socket. It subscribes with `watch`, and sends a request
// only when its owner asks. It does not poll, so an idle node stays idle.
//
// Rules
//  1. The follower is open once the node has accepted `watch`. If the socket fails, or the node does not answer within
//     kAnswerWithin (and the route's patience), it reconnects with a backoff from kRetryFirst to `retry_max`.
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
#include "host/control/control_stream.hpp"

namespace grapevine::host {

class NodeFollower {
public:
    static constexpr base::Duration kRetryFirst = std::chrono::milliseconds(100);
    static constexpr base::Duration kAnswerWithin = std::chrono::seconds(5);

    enum class Query : std::uint8_t { status, directory, members, meshes, metrics };

    struct Handlers {
        std::function<void()> opened;
        std::function<void(const boost::json::object& event)> event;  // Not called for the answer to `watch`.
        std::function<void(Query question, std::string_view line)> answer;
        std::function<void(const base::Error& error)> lost;  // Called on each disconnect or failed connect.
        std::function<std::string()> watch_request{};        // Optional; for a `watch` with arguments.
    };

    NodeFollower(io::Runtime& runtime, ControlRoute route, Handlers handlers, base::Duration retry_max = kRetryFirst);

    // Sends the query at the end of this turn. Does nothing while disconnected; ask again once the follower is open.
    void ask(Query question);
    // Like ask(), after `delay`, unless the query is sent earlier.
    void ask_later(Query question, base::Duration delay);
    // Whether the query is in flight. Events received meanwhile may be newer than its answer.
    [[nodiscard]] bool is_asking(Query question) const {
        return pending_[static_cast<std::size_t>(question)].stream.is_open();
    }
    [[nodiscard]] bool is_open() const { return open_; }
    [[nodiscard]] const ControlRoute& route() const { return route_; }
    // Disconnects as after a failure, and tries again after the longest backoff.
    void give_up(const base::Error& error) {
        retry_after_ = retry_max_;
        lose(error);
    }

private:
    struct Pending {
        ControlStream stream;
        bool wanted = false;
        io::Task later{};
    };

    void connect();
    void lose(const base::Error& error);
    void on_line(std::string_view line);
    void pump();
    [[nodiscard]] base::Duration answer_within() const;
    Pending& pending(Query question) { return pending_[static_cast<std::size_t>(question)]; }

    io::Runtime& runtime_;
    ControlRoute route_;
    Handlers handlers_;
    base::Duration retry_max_;
    base::Duration retry_after_ = kRetryFirst;
    bool open_ = false;
    ControlStream events_{runtime_};
    io::Task timer_;  // The next retry, or the timeout of `watch`.
    io::Task pump_;
    std::array<Pending, 5> pending_{{{ControlStream(runtime_)},
                                     {ControlStream(runtime_)},
                                     {ControlStream(runtime_)},
                                     {ControlStream(runtime_)},
                                     {ControlStream(runtime_)}}};
};

}  // namespace grapevine::host

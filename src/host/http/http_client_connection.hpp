#pragma once

// One connection of an HttpClient. It is opened on demand, carries one request at a time, and is kept alive if both
// sides allow that. Its states are:
//
//   closed -> opening -> sending -> receiving -> idle -> sending ...
//
// Any failure, and close(), lead back to closed. An open connection has no timer; the owner calls close() on a timeout.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "host/http/client_stream.hpp"
#include "host/http/http_client.hpp"
#include "host/http/http_client_answer.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::host {

class HttpConnection {
public:
    // A request and the limits on its response. The head is copied, the body is not.
    struct Exchange {
        std::string head;
        std::string_view body;
        base::TimePoint deadline;
        std::size_t answer_bytes_max = 0;
        HttpAnswerParser::Expect expect = HttpAnswerParser::Expect::body;
        std::optional<Proxy> proxy = std::nullopt;  // Used if a connection has to be opened.
    };
    using Done = std::function<void(HttpResult)>;

    // `done` is called at the end of each exchange, as the last thing that the connection does.
    HttpConnection(io::Runtime& runtime, const HttpServer& server, io::ResolverOptions resolver, AddressFilter refuses,
                   HttpClientCounters& counters, Done done);
    HttpConnection(const HttpConnection&) = delete;
    HttpConnection& operator=(const HttpConnection&) = delete;

    // Requires that no exchange is in progress.
    void start(Exchange exchange);
    // Ends the exchange without calling `done`.
    void close();

    [[nodiscard]] bool open() const { return stream_.is_open(); }
    // Whether the exchange failed on a reused connection before any of the response arrived.
    [[nodiscard]] bool failed_stale() const { return stale_; }

private:
    enum class State : std::uint8_t { closed, opening, sending, receiving, idle };

    void on_event();
    void begin_sending();
    [[nodiscard]] bool send();
    void receive();
    void settle(HttpAnswerParser::State parsed);
    void watch_idle();
    void fail(HttpFailure failure, std::string why);

    io::Runtime& runtime_;
    HttpClientCounters& counters_;
    Done done_;
    ClientStream stream_;
    State state_ = State::closed;
    Exchange exchange_;
    std::unique_ptr<HttpAnswerParser> parser_;
    std::size_t sent_ = 0;  // Bytes sent, counting head and body.
    bool reused_ = false;
    bool stale_ = false;
};

}  // namespace grapevine::host

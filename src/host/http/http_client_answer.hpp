#pragma once

// Parses an HTTP/1.1 response incrementally (RFC 9112). A hostile server costs a bounded amount of memory, and its
// response is rejected with a reason. The parser is Boost.Beast's, which only the source file includes.
//
// Limits:
//  - kHeadBytesMax for the status line and headers, and for each chunk's size line with its extensions;
//  - the caller's limit for the body;
//  - eight times that plus 64 KiB for all bytes together, so that tiny chunks cannot go on for ever;
//  - kInterimMax 1xx responses, which are skipped.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace grapevine::host {

struct HttpAnswer {
    unsigned status = 0;
    std::vector<std::pair<std::string, std::string>> headers;  // As received, in order.
    std::string body;
    // Returns the value of the first header with that name, ignoring case; empty if there is none.
    [[nodiscard]] std::string_view header(std::string_view name) const;
};

class HttpAnswerParser {
public:
    static constexpr std::size_t kHeadBytesMax = 16 * 1024;
    static constexpr unsigned kInterimMax = 8;

    enum class State : std::uint8_t {
        more,       // Not complete.
        done,       // answer() may be taken.
        too_large,  // A limit was passed.
        broken,     // Not HTTP, or it ended in the middle.
    };
    // A response to HEAD has no body, whatever its headers say.
    enum class Expect : std::uint8_t { body, no_body };

    HttpAnswerParser(std::size_t body_bytes_max, Expect expect);
    ~HttpAnswerParser();
    HttpAnswerParser(const HttpAnswerParser&) = delete;
    HttpAnswerParser& operator=(const HttpAnswerParser&) = delete;

    // Once the state is no longer `more`, further bytes affect only keep_alive().
    State put(std::string_view bytes);
    // Call at end of stream. That completes a body without a length, and is an error otherwise.
    State end();

    [[nodiscard]] const std::string& error() const { return error_; }
    // True if any byte was put.
    [[nodiscard]] bool started() const { return bytes_seen_ > 0; }
    // After `done`: whether the connection may serve another request.
    [[nodiscard]] bool keep_alive() const { return keep_alive_; }
    [[nodiscard]] HttpAnswer take();

private:
    struct Parser;
    State fail(State state, std::string error);
    State consume();
    [[nodiscard]] std::size_t bytes_needed() const;
    State finish();
    void renew();

    std::size_t body_bytes_max_;
    Expect expect_;
    std::unique_ptr<Parser> parser_;
    std::string pending_;  // Received, not yet consumed: an incomplete line.
    std::size_t bytes_seen_ = 0;
    unsigned interim_ = 0;
    bool keep_alive_ = false;
    State state_ = State::more;
    std::string error_;
};

}  // namespace grapevine::host

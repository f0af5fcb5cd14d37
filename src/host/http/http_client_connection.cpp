#include "host/http/http_client_connection.hpp"

#include <span>
#include <utility>

#include "base/assert.hpp"

namespace grapevine::host {

namespace {

// Reads per turn, so that a fast server cannot monopolise the loop.
constexpr int kReadsMax = 8;
constexpr std::size_t kReadBytes = std::size_t{16} * 1024 + 1024;  // More than a TLS record holds.

}  // namespace

HttpConnection::HttpConnection(io::Runtime& runtime, const HttpServer& server, io::ResolverOptions resolver,
                               AddressFilter refuses, HttpClientCounters& counters, Done done)
    : runtime_(runtime),
      counters_(counters),
      done_(std::move(done)),
      stream_(runtime, server,
              {std::move(resolver), std::move(refuses), telemetry::Kind::export_connection, base::Duration::max(),
               ClientStream::Options::PlainProxy::forwarding},
              {[this] {
                   ++counters_.connections;
                   begin_sending();
               },
               [this] { on_event(); }, [this](HttpError error) { fail(error.failure, std::move(error.message)); }}) {}

void HttpConnection::start(Exchange exchange) {
    GRAPEVINE_ASSERT(state_ == State::closed || state_ == State::idle, "one exchange at a time");
    exchange_ = std::move(exchange);
    stale_ = false;
    sent_ = 0;
    parser_ = std::make_unique<HttpAnswerParser>(exchange_.answer_bytes_max, exchange_.expect);
    reused_ = state_ == State::idle;
    if (reused_) return begin_sending();
    state_ = State::opening;
    stream_.open(exchange_.deadline, exchange_.proxy);
}

void HttpConnection::close() {
    stream_.close();
    parser_.reset();
    exchange_ = {};
    state_ = State::closed;
}

void HttpConnection::fail(HttpFailure failure, std::string why) {
    stale_ = reused_ && parser_ && !parser_->started() && failure == HttpFailure::closed;
    close();
    done_(tl::unexpected(HttpError{failure, std::move(why)}));
}

void HttpConnection::on_event() {
    if (state_ == State::idle) return watch_idle();
    // The server may refuse the request before it is fully sent.
    if (state_ == State::sending && !send()) return;
    if (state_ == State::sending || state_ == State::receiving) receive();
}

void HttpConnection::begin_sending() {
    state_ = State::sending;
    on_event();
}

// Returns false if the exchange has ended. Unsent bytes wait until the socket is writable.
bool HttpConnection::send() {
    const std::size_t total = exchange_.head.size() + exchange_.body.size();
    while (sent_ < total) {
        const bool in_head = sent_ < exchange_.head.size();
        const std::string_view rest = in_head ? std::string_view(exchange_.head).substr(sent_)
                                              : exchange_.body.substr(sent_ - exchange_.head.size());
        const bool more = in_head && !exchange_.body.empty();
        io::StreamStep step = stream_.write(rest, more ? io::More::yes : io::More::no);
        if (step.state == io::StreamStep::State::want_write) stream_.await_writable();
        if (step.state == io::StreamStep::State::want_write || step.state == io::StreamStep::State::want_read)
            return true;
        if (step.state != io::StreamStep::State::done) {
            // The server may have answered before it closed. If it did not, receive() reports the error.
            sent_ = total;
            break;
        }
        sent_ += step.bytes;
        counters_.bytes_sent += step.bytes;
    }
    state_ = State::receiving;
    return true;
}

void HttpConnection::receive() {
    for (int i = 0; i < kReadsMax; ++i) {
        const std::span<std::uint8_t> scratch = runtime_.scratch(kReadBytes).first(kReadBytes);
        io::StreamStep step = stream_.read(scratch);
        if (step.state == io::StreamStep::State::want_write) return stream_.await_writable();
        if (step.state == io::StreamStep::State::want_read) return;
        if (step.state == io::StreamStep::State::failed) return fail(HttpFailure::closed, std::move(step.error));
        if (step.state == io::StreamStep::State::closed) {
            if (parser_->end() == HttpAnswerParser::State::done) return settle(HttpAnswerParser::State::done);
            return fail(HttpFailure::closed, parser_->error());
        }
        counters_.bytes_received += step.bytes;
        const auto parsed = parser_->put({reinterpret_cast<const char*>(scratch.data()), step.bytes});
        if (parsed != HttpAnswerParser::State::more) return settle(parsed);
    }
}

void HttpConnection::settle(HttpAnswerParser::State parsed) {
    using Parsed = HttpAnswerParser::State;
    if (parsed == Parsed::too_large) return fail(HttpFailure::too_large, parser_->error());
    if (parsed == Parsed::broken) return fail(HttpFailure::broken, parser_->error());
    HttpAnswer answer = parser_->take();
    const bool keep = parser_->keep_alive() && state_ == State::receiving;
    if (keep) {
        state_ = State::idle;
        parser_.reset();
        exchange_ = {};
    } else {
        close();
    }
    done_(std::move(answer));
}

// Unsolicited data closes the connection. Messages internal to TLS do not.
void HttpConnection::watch_idle() {
    const std::span<std::uint8_t> scratch = runtime_.scratch(kReadBytes).first(kReadBytes);
    const io::StreamStep step = stream_.read(scratch);
    if (step.state == io::StreamStep::State::want_read || step.state == io::StreamStep::State::want_write) return;
    close();
}

}  // namespace grapevine::host

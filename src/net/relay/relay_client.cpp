#include "net/relay/relay_client.hpp"

#include <algorithm>
#include <utility>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/overloaded.hpp"

namespace grapevine::relay {

namespace {

constexpr base::Duration kCheckMin = std::chrono::milliseconds(500);
constexpr std::size_t kReasonMax = 200;  // Characters of a relay's text that are kept.
// The prefix of an echo datagram, before the ping's random bytes. It cannot be confused with our QUIC packets, because
// the fixed bit 0x40 is clear (RFC 9000).
constexpr std::array<std::uint8_t, 8> kEchoMark{0x00, 'g', 'v', ' ', 'e', 'c', 'h', 'o'};

base::Bytes echo_of(const wire::RelayPing& ping) {
    base::Bytes echo(kEchoMark.begin(), kEchoMark.end());
    echo.insert(echo.end(), ping.bytes.begin(), ping.bytes.end());
    return echo;
}

bool is_echo(base::ByteView payload) {
    return payload.size() == kEchoMark.size() + wire::kRelayPingBytes &&
           std::equal(kEchoMark.begin(), kEchoMark.end(), payload.begin());
}

}  // namespace

std::uint64_t datagrams_in(const wire::RelayDatagrams& batch) {
    if (batch.segment_bytes == 0) return 1;
    return (batch.payload.size() + batch.segment_bytes - 1) / batch.segment_bytes;
}

RelayClient::RelayClient(const wire::RelayUrl& url, RelayClientConfig config, const base::SecretKey& key,
                         base::Rng& rng, base::TimePoint now)
    : config_(std::move(config)),
      key_(key),
      rng_(rng),
      canonical_url_(wire::canonical_relay_url(url)),
      now_(now),
      next_ping_(now + config_.handshake_timeout) {
    rng_.fill(nonce_);
    outgoing_ = base::to_bytes(upgrade_request(wire::relay_place(url), nonce_, config_.token, config_.versions));
}

void RelayClient::put(std::span<std::uint8_t> input, base::TimePoint now) {
    now_ = heard_ = now;
    unanswered_ = 0;
    if (state_ == State::upgrading)
        head_.insert(head_.end(), input.begin(), input.end());
    else
        reader_.put(input);
}

std::optional<RelayClientEvent> RelayClient::next() {
    if (failure_) return fail(*std::exchange(failure_, std::nullopt));
    if (state_ == State::upgrading)
        if (auto failed = finish_upgrade()) return failed;
    while (state_ == State::proving || state_ == State::accepted) {
        if (auto event = finish_ping()) return event;
        const auto message = reader_.next();
        if (!message) return fail(message.error().message);
        if (!*message) {
            reader_.finish();
            base::release(head_);
            return std::nullopt;
        }
        if (auto event = take(**message)) return event;
    }
    return std::nullopt;
}

std::optional<RelayClientEvent> RelayClient::finish_upgrade() {
    const auto head = wire::parse_http_head(base::as_text(head_));
    if (!head) return refused(head.error().message);
    if (!*head) return std::nullopt;
    const auto version = check_upgrade_answer(**head, nonce_, config_.versions);
    if (!version) return is_gateway_error(**head) ? fail(version.error().message) : refused(version.error().message);
    version_ = *version;
    state_ = State::proving;
    reader_.put(std::span<std::uint8_t>(head_).subspan((*head)->bytes));
    return std::nullopt;
}

std::optional<RelayClientEvent> RelayClient::take(const WebSocketMessage& message) {
    if (message.opcode == WebSocketOpcode::binary) {
        const auto frame = wire::decode_relay_frame(message.payload, wire::RelaySide::relay);
        if (!frame) return fail(frame.error().message);
        return state_ == State::proving ? take_greeting(*frame) : take_frame(*frame);
    }
    if (message.opcode == WebSocketOpcode::close) {
        const std::string_view words = base::as_text(message.payload);
        return fail("closes the connection" +
                    (words.size() > 2 ? ": " + base::printable(words.substr(2), kReasonMax) : std::string()));
    }
    if (message.opcode == WebSocketOpcode::ping && may_answer())
        append_masked(WebSocketOpcode::pong, {}, message.payload, mask(), outgoing_);
    return std::nullopt;
}

// Whether a pong fits into the send queue. If not, counts it as dropped.
bool RelayClient::may_answer() {
    if (outgoing().size() < config_.outgoing_max) return true;
    ++counters_.dropped_pongs;
    return false;
}

std::optional<RelayClientEvent> RelayClient::take_greeting(const wire::RelayFrame& frame) {
    if (const auto* challenge = std::get_if<wire::RelayChallenge>(&frame)) {
        const std::string_view url = version_ == wire::RelayVersion::v3 ? std::string_view(canonical_url_) : "";
        write(wire::RelayClientAuth{key_.id(), key_.sign(wire::relay_challenge_message(*challenge, url))});
        return std::nullopt;
    }
    if (const auto* denied = std::get_if<wire::RelayDenied>(&frame)) {
        std::string why = "denies access: " + base::printable(denied->reason, kReasonMax);
        if (version_ == wire::RelayVersion::v3 && denied->reason.find("signature") != std::string_view::npos)
            why += "; start the relay with --url " + base::printable(canonical_url_, kReasonMax) +
                   ", or a node that serves it with --advertise";
        return refused(std::move(why));
    }
    if (!std::holds_alternative<wire::RelayConfirmed>(frame))
        return fail("sent a frame before it accepted this client");
    state_ = State::accepted;
    ping();
    return RelayAccepted{};
}

std::optional<RelayClientEvent> RelayClient::take_frame(const wire::RelayFrame& frame) {
    using Event = std::optional<RelayClientEvent>;
    return std::visit(base::Overloaded{
                          [&](const wire::RelayDatagrams& it) -> Event { return take_datagrams(it); },
                          [&](const wire::RelayPeerGone& it) -> Event { return it; },
                          [&](const wire::RelayStatus& it) -> Event {
                              displaced_ = it == wire::RelayStatus::connected_elsewhere;
                              if (displaced_ && ping_) ping_->forwards = true;
                              return it;
                          },
                          [&](const wire::RelayRestarting& it) -> Event { return it; },
                          [&](const wire::RelayPong& it) -> Event {
                              take_pong(it);
                              return std::nullopt;
                          },
                          [&](const wire::RelayPing& it) -> Event {
                              if (may_answer()) write(wire::RelayPong{it.bytes});
                              return std::nullopt;
                          },
                          [&](const auto&) -> Event { return fail("begins its handshake a second time"); },
                      },
                      frame);
}

std::optional<RelayClientEvent> RelayClient::take_datagrams(const wire::RelayDatagrams& datagrams) {
    if (is_echo(datagrams.payload)) {
        const bool ours = ping_ && base::as_text(datagrams.payload) == base::as_text(echo_of(ping_->frame));
        if (ours && datagrams.peer != key_.id()) return fail("forwards our datagrams with a wrong sender");
        if (ours) ping_->forwards = true;
        if (datagrams.peer == key_.id()) return std::nullopt;
    }
    if (ping_) ping_->forwards = true;
    counters_.datagrams_received += datagrams_in(datagrams);
    counters_.bytes_received += datagrams.payload.size();
    return datagrams;
}

void RelayClient::take_pong(const wire::RelayPong& pong) {
    if (ping_ && pong.bytes == ping_->frame.bytes) ping_->round_trip = now_ - ping_->sent;  // Ignore stale pongs.
}

std::optional<RelayClientEvent> RelayClient::finish_ping() {
    if (!ping_ || !ping_->round_trip || !ping_->forwards) return std::nullopt;
    round_trip_ = ping_->round_trip;
    ping_.reset();
    return RelayAnswered{*round_trip_};
}

RelayClientEvent RelayClient::fail(std::string why) {
    state_ = State::failed;
    return RelayFailed{std::move(why), ping_ ? now_ - std::max(ping_->sent, heard_) : base::Duration(0)};
}

RelayClientEvent RelayClient::refused(std::string why) {
    state_ = State::failed;
    return RelayFailed{std::move(why), base::Duration(0), true};
}

std::optional<base::TimePoint> RelayClient::next_deadline() const {
    if (state_ == State::failed) return std::nullopt;
    return ping_ ? pong_deadline() : next_ping_;
}

base::TimePoint RelayClient::pong_deadline() const {
    return std::min(std::max(ping_->sent, heard_) + ping_->timeout, next_ping_);
}

void RelayClient::on_deadline(base::TimePoint now) {
    now_ = now;
    if (state_ == State::failed || now < *next_deadline()) return;
    if (state_ != State::accepted) {
        failure_ = "no relay handshake within " + base::written(config_.handshake_timeout);
    } else if (ping_) {
        const auto waited = std::chrono::duration_cast<std::chrono::milliseconds>(now - ping_->sent);
        failure_ = (ping_->round_trip ? "answers, but forwards no datagram within " : "no pong within ") +
                   base::written(waited);
    } else {
        if (outgoing().empty()) base::release(outgoing_);  // Free the memory left by a burst.
        ping();
    }
}

void RelayClient::check(base::TimePoint now) {
    now_ = now;
    if (state_ != State::accepted) return;
    if (!ping_) ping();
    const base::Duration three = round_trip_ ? 3 * *round_trip_ : config_.pong_timeout;
    ping_->timeout = std::clamp(three, std::min(kCheckMin, config_.pong_timeout), config_.pong_timeout);
}

bool RelayClient::note_sent(base::TimePoint now) {
    if (state_ != State::accepted || ping_) return false;
    if (unanswered_++ == 0) unanswered_since_ = now;
    if (unanswered_ < kUnansweredSends || now - unanswered_since_ < kUnansweredFor) return false;
    now_ = now;
    ping();
    return true;
}

void RelayClient::ping() {
    ping_ = Ping{{}, now_, config_.pong_timeout};
    rng_.fill(ping_->frame.bytes);
    next_ping_ = now_ + config_.ping_interval;
    ping_->forwards = displaced_ || config_.probe == RelayClientConfig::Probe::answers;
    if (!ping_->forwards) write(wire::RelayDatagrams{key_.id(), 0, 0, echo_of(ping_->frame)});
    write(ping_->frame);
}

void RelayClient::send(const wire::RelayDatagrams& datagrams) {
    if (state_ != State::accepted) {
        counters_.dropped_full += datagrams_in(datagrams);
        return;
    }
    if (datagrams.segment_bytes == 0 || datagrams.payload.size() <= datagrams.segment_bytes) {
        wire::RelayDatagrams one = datagrams;
        one.segment_bytes = 0;
        return write_datagrams(one);
    }
    // Split the batch into frames at datagram boundaries.
    const std::size_t part_max = std::max<std::size_t>(wire::kRelayPayloadMax / datagrams.segment_bytes, 1);
    for (base::ByteView rest = datagrams.payload; !rest.empty();) {
        const std::size_t size = std::min(rest.size(), part_max * datagrams.segment_bytes);
        wire::RelayDatagrams part = datagrams;
        part.payload = rest.first(size);
        if (size <= datagrams.segment_bytes) part.segment_bytes = 0;
        write_datagrams(part);
        rest = rest.subspan(size);
    }
}

void RelayClient::write_datagrams(const wire::RelayDatagrams& datagrams) {
    std::array<std::uint8_t, wire::kRelayHeadMax> head{};
    const std::size_t bytes = wire::write_relay_head(datagrams, wire::RelaySide::client, head);
    const std::uint64_t count = datagrams_in(datagrams);
    if (bytes + datagrams.payload.size() > wire::kRelayFrameMax) {
        counters_.dropped_too_large += count;
        return;
    }
    if (outgoing().size() + bytes + datagrams.payload.size() > config_.outgoing_max) {
        counters_.dropped_full += count;
        return;
    }
    counters_.datagrams_sent += count;
    counters_.bytes_sent += datagrams.payload.size();
    append_masked(WebSocketOpcode::binary, base::ByteView(head).first(bytes), datagrams.payload, mask(), outgoing_);
}

void RelayClient::write(const wire::RelayFrame& frame) {
    base::Bytes body;
    wire::append_relay_frame(frame, wire::RelaySide::client, body);
    append_masked(WebSocketOpcode::binary, {}, body, mask(), outgoing_);
}

WebSocketMask RelayClient::mask() {
    const std::uint64_t word = rng_.next();
    WebSocketMask mask{};
    for (std::size_t i = 0; i < mask.size(); ++i)
        mask[i] = static_cast<std::uint8_t>(word >> (8 * i));
    return mask;
}

void RelayClient::sent(std::size_t bytes) {
    written_ += bytes;
    if (written_ < outgoing_.size()) {
        // Compact the buffer once half of it is written, so that each byte moves at most once on average.
        if (written_ < outgoing_.size() / 2) return;
        outgoing_.erase(outgoing_.begin(), outgoing_.begin() + static_cast<std::ptrdiff_t>(written_));
    } else {
        outgoing_.clear();
    }
    written_ = 0;
}

base::Duration RelayBackoff::next(base::Rng& rng, Failure failure) {
    step_ = std::min(step_, failure == Failure::away ? std::clamp(waited_ / kAwayShare, kAwayMin, kLast) : kLast);
    const base::Duration wait = rng.between(step_ / 2, step_);
    step_ *= 2;
    waited_ += wait;
    return wait;
}

}  // namespace grapevine::relay

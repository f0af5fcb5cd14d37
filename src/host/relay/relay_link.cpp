#include "host/relay/relay_link.hpp"

#include <algorithm>
#include <array>

#include "base/overloaded.hpp"

namespace grapevine::host {

namespace {

constexpr std::size_t kRelayReadBytes = 128U * 1024U;
constexpr int kRelayReadsMax = 8;  // Per turn, so that a fast relay cannot monopolise the loop.
constexpr base::Duration kStableAfter = std::chrono::seconds(30);
// Upper bound on the pause that a restarting relay may request.
constexpr base::Duration kRestartPauseMax = std::chrono::seconds(30);

HttpServer relay_server_of(const wire::RelayUrl& url, const RelayLinksConfig& config) {
    wire::RelayPlace place = wire::relay_place(url);
    return {place.https, std::move(place.host), place.port, {config.ca_file, {}, {}}};
}

std::optional<Proxy> relay_proxy(const wire::RelayUrl& url, const RelayTrust& trust, io::Log& log) {
    const HttpServer server = relay_server_of(url, {});
    if (!trust.is_named(url) && is_loopback_host(server.host)) return std::nullopt;
    return proxy_for(server, server.https ? ProxiedProtocol::https : ProxiedProtocol::plain_websocket, log);
}

// Includes the addresses that the kernel treats as loopback: 0.0.0.0, [::] and IPv4-mapped ones.
bool leads_to_loopback(const base::SocketAddr& addr) {
    constexpr std::array<std::uint8_t, 12> kMapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};  // RFC 4291, 2.5.5.2.
    if (addr.family == base::IpFamily::v6 && std::equal(kMapped.begin(), kMapped.end(), addr.ip.begin()))
        return leads_to_loopback(base::SocketAddr::v4(addr.ip[12], addr.ip[13], addr.ip[14], addr.ip[15], addr.port));
    return addr.is_loopback() || addr.is_unspecified();
}

}  // namespace

bool RelayTrust::is_named(const wire::RelayUrl& relay) const {
    const std::string canonical = wire::canonical_relay_url(relay);
    return std::any_of(named.begin(), named.end(),
                       [&](const wire::RelayUrl& one) { return wire::canonical_relay_url(one) == canonical; });
}

// Rejects the URL of a configured relay if a peer has added a query, fragment or user info to it.
bool RelayTrust::may_use(const wire::RelayUrl& relay) const {
    if (std::find(named.begin(), named.end(), relay) != named.end()) return true;
    if (is_named(relay)) return relay.text.find_first_of("?#@") == std::string::npos;
    const wire::RelayPlace place = wire::relay_place(relay);
    if (relay.text != (place.https ? "https://" : "http://") + relay::authority_of(place) + '/') return false;
    const bool is_v6 = place.host.find(':') != std::string::npos;
    const auto addr = base::SocketAddr::parse((is_v6 ? '[' + place.host + ']' : place.host) + ":1");
    if (addr) return may_use(relay, *addr);
    const std::string name = place.host.substr(0, place.host.find_last_not_of('.') + 1);
    return loopback == Loopback::allowed || (name != "localhost" && !name.ends_with(".localhost"));
}

bool RelayTrust::may_use(const wire::RelayUrl& relay, const base::SocketAddr& addr) const {
    return loopback == Loopback::allowed || !leads_to_loopback(addr) || is_named(relay);
}

AddressFilter RelayTrust::filter_for(const wire::RelayUrl& relay) const {
    return [this, relay](const base::SocketAddr& addr) -> std::string {
        return may_use(relay, addr) ? "" : "is on loopback, which is allowed only for relays configured on this node";
    };
}

RelayLink::RelayLink(io::Runtime& runtime, const RelayLinksConfig& config, const RelayTrust& trust,
                     const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger, wire::RelayUrl url,
                     RelayLinkOwner& owner)
    : runtime_(runtime),
      config_(config),
      trust_(trust),
      key_(key),
      rng_(rng),
      ledger_(ledger),
      url_(std::move(url)),
      owner_(owner),
      stream_(runtime, relay_server_of(url_, config), {config.resolver, trust.filter_for(url_), {}, config.tcp_timeout},
              {[this] { on_open(); }, [this] { on_ready(); },
               [this](HttpError error) { on_not_opened(std::move(error)); }}),
      proxy_(relay_proxy(url_, trust, runtime.log())),
      certificate_(runtime, [this] { owner_.on_link_changed(*this); }),
      health_(runtime, config.health, url_.text),
      since_(runtime.now()),
      used_(runtime.now()) {}  // NOLINT(*.NewDeleteLeaks): the members own their callbacks.

std::string RelayLink::token() const {
    for (const auto& [url, token] : config_.tokens)
        if (url == url_) return token;
    return config_.default_token ? config_.default_token() : std::string();
}

relay::RelayClientCounters RelayLink::counters() const {
    relay::RelayClientCounters sum = former_;
    if (client_) sum.add(client_->counters());
    return sum;
}

void RelayLink::set_state(RelayLinkState state) {
    if (state == state_) return;
    state_ = state;
    since_ = runtime_.now();
    if (state != RelayLinkState::idle && state != RelayLinkState::connected) return;
    unreachable_at_.reset();
    is_overdue_ = false;
    proxy_error_.clear();
}

bool RelayLink::is_used() const {
    return keep_ || !queue_.empty() || runtime_.now() - used_ < config_.idle_for;
}

void RelayLink::keep(Keep keep) {
    keep_ = keep == Keep::yes;
    if (keep_ && state_ == RelayLinkState::idle) connect();
}

void RelayLink::connect() {
    set_state(RelayLinkState::connecting);
    attempt_began_ = runtime_.now();
    if (!unreachable_at_) unreachable_at_ = attempt_began_ + config_.unreachable_after;
    if (!owner_.may_connect(url_))
        return fail("it is not configured here, and too many such relays were tried recently", Failure::refused);
    ledger_.set_now(runtime_.now());
    ledger_entry_ = telemetry::LedgerEntry(ledger_, telemetry::Kind::relay_link);
    stream_.open(runtime_.now() + config_.connect_timeout, bypasses_proxy_ ? std::nullopt : proxy_);
}

void RelayLink::on_not_opened(HttpError error) {
    if (error.failure == HttpFailure::timeout) stream_.use_small_segments();
    const bool is_refusal = error.failure == HttpFailure::tls || error.failure == HttpFailure::proxy;
    fail(std::move(error.message), is_refusal ? Failure::refused : Failure::away);
}

void RelayLink::on_open() {
    certificate_.on_seen(stream_.certificate());
    relay::RelayClientConfig config = config_.client;
    config.token = token();
    config.versions = trust_.is_named(url_) ? relay::ClientVersions::v3_and_v2 : relay::ClientVersions::only_v3;
    client_.emplace(url_, std::move(config), key_, rng_, runtime_.now());
    blocked_ = false;
    flush();
    if (client_) read();  // TLS may have read ahead.
    owner_.on_link_changed(*this);
}

void RelayLink::on_ready() {
    blocked_ = false;
    flush();
    if (client_) read();
}

void RelayLink::read() {
    for (int i = 0; i < kRelayReadsMax; ++i) {
        const std::span<std::uint8_t> scratch = runtime_.scratch(kRelayReadBytes).first(kRelayReadBytes);
        io::StreamStep step = stream_.read(scratch);
        if (step.state == io::StreamStep::State::want_read) return flush();
        if (step.state == io::StreamStep::State::want_write) return stream_.await_writable();
        if (step.state == io::StreamStep::State::closed) return fail("closes the connection");
        if (step.state == io::StreamStep::State::failed) return fail(std::move(step.error));
        client_->put(scratch.first(step.bytes), runtime_.now());
        if (!take_events()) return;
    }
    flush();
    read_again_.at(runtime_, runtime_.now(), {}, [this] {
        if (client_) read();
    });
}

// False if the connection is over.
bool RelayLink::take_events() {
    while (const auto event = client_->next())
        if (!take(*event)) return false;
    return true;
}

bool RelayLink::take(const relay::RelayClientEvent& event) {
    return std::visit(base::Overloaded{
                          [&](const wire::RelayDatagrams& it) {
                              used_ = runtime_.now();
                              owner_.on_link_datagrams(*this, it);
                              return true;
                          },
                          [&](const relay::RelayAccepted&) {
                              send_queued();
                              owner_.on_link_changed(*this);
                              return true;
                          },
                          [&](const relay::RelayAnswered& it) {
                              on_answered(it.round_trip);
                              return true;
                          },
                          [&](const wire::RelayPeerGone& it) {
                              owner_.on_link_peer_gone(*this, it.id);
                              return true;
                          },
                          [&](wire::RelayStatus it) {
                              on_status(it);
                              return true;
                          },
                          [&](const wire::RelayRestarting& it) {
                              restart_pause_ = std::min<base::Duration>(std::chrono::milliseconds(it.reconnect_in_ms),
                                                                        kRestartPauseMax);
                              return true;
                          },
                          [&](const relay::RelayFailed& it) {
                              fail(it.why, it.is_refusal ? Failure::refused : Failure::away, it.silence);
                              return false;
                          },
                      },
                      event);
}

base::Duration RelayLink::queueing() const {
    return round_trip_min_ ? std::max(*round_trip_ - *round_trip_min_, base::Duration{}) : base::Duration{};
}

void RelayLink::on_answered(base::Duration round_trip) {
    // The minimum creeps up, because the path may have become longer.
    const base::Duration least = round_trip_min_.value_or(round_trip);
    round_trip_min_ = std::min(round_trip, least + (round_trip - least) / 64);
    round_trip_ = round_trip_ ? (*round_trip_ * 7 + round_trip) / 8 : round_trip;
    if (state_ == RelayLinkState::connecting) {
        error_.clear();
        has_worked_ = true;
        set_state(RelayLinkState::connected);
        owner_.on_link_works(*this);
    }
    if (keep_) certificate_.check(stream_);
    owner_.on_link_changed(*this);
}

void RelayLink::report_health(RelayHealth::Need need) {
    const std::string outage = !is_overdue_ ? "" : error_.empty() ? "it does not answer" : error_;
    health_.report(keep_ ? need : RelayHealth::Need::no, outage, certificate_.problem());
}

void RelayLink::on_status(wire::RelayStatus status) {
    displaced_ = status == wire::RelayStatus::connected_elsewhere;
    if (displaced_) error_ = "another connection with this node's key now receives its datagrams";
    if (status == wire::RelayStatus::rate_limited) error_ = "the relay is rate-limiting this node";
    if (status == wire::RelayStatus::healthy) error_.clear();
    owner_.on_link_changed(*this);
}

void RelayLink::disconnect() {
    if (client_) former_.add(client_->counters());
    client_.reset();
    stream_.close();
    ledger_entry_ = {};
    displaced_ = false;
    read_again_.cancel();
}

void RelayLink::end() {
    for (const Queued& queued : queue_)
        former_.dropped_full += relay::datagrams_in(queued.datagrams);
    queue_.clear();
    queued_bytes_ = 0;
    disconnect();
    set_state(RelayLinkState::idle);
}

void RelayLink::note_failure(std::string why, base::Duration silence) {
    const bool is_attempt = state_ != RelayLinkState::connected;
    if (!is_attempt) {
        unreachable_at_ = runtime_.now() + restart_pause_.value_or(base::Duration(0)) +
                          std::max(config_.unreachable_after - silence, config_.tcp_timeout);
    }
    error_ = restart_pause_ ? "restarts" : std::move(why);
    if (!is_attempt || !proxy_ || trust_.is_named(url_)) return;
    if (!bypasses_proxy_)
        proxy_error_ = error_;
    else if (!proxy_error_.empty())
        error_ = proxy_error_;  // With a proxy, errors of direct attempts are expected and less useful.
    bypasses_proxy_ = !bypasses_proxy_;
}

void RelayLink::fail(std::string why, Failure failure, base::Duration silence) {
    if (client_ && failure == Failure::away && !restart_pause_) stream_.use_small_segments();
    note_failure(std::move(why), silence);
    // Reset the backoff only after a stable connection: accepting and closing at once is as bad as refusing.
    if (state_ == RelayLinkState::connected && runtime_.now() - since_ >= kStableAfter) backoff_.reset();
    if (!has_worked_ && !trust_.is_named(url_)) failure = Failure::refused;
    // The time that the failed attempt took counts towards the backoff.
    const base::TimePoint from = state_ == RelayLinkState::connected ? runtime_.now() : attempt_began_;
    disconnect();
    if (is_used()) {
        const base::Duration pause = std::exchange(restart_pause_, std::nullopt).value_or(base::Duration(0));
        retry_ = std::max(from + backoff_.next(rng_, failure), runtime_.now()) + pause;
        set_state(RelayLinkState::waiting);
    } else {
        set_state(RelayLinkState::idle);
    }
    owner_.on_link_changed(*this);
}

void RelayLink::send(const wire::RelayDatagrams& datagrams) {
    used_ = runtime_.now();
    if (client_ && client_->accepted()) {
        if (client_->note_sent(used_)) owner_.on_link_changed(*this);
        return client_->send(datagrams);
    }
    enqueue(datagrams);
    if (state_ == RelayLinkState::idle) connect();
}

void RelayLink::enqueue(const wire::RelayDatagrams& datagrams) {
    queued_bytes_ += datagrams.payload.size();
    queue_.push_back({datagrams, base::Bytes(datagrams.payload.begin(), datagrams.payload.end()), runtime_.now()});
    drop_late();
}

void RelayLink::drop_late() {
    const base::TimePoint oldest = runtime_.now() - config_.queued_for;
    while (!queue_.empty() && (queued_bytes_ > config_.queued_bytes_max || queue_.front().since <= oldest)) {
        queued_bytes_ -= queue_.front().payload.size();
        former_.dropped_full += relay::datagrams_in(queue_.front().datagrams);
        queue_.pop_front();
    }
}

void RelayLink::send_queued() {
    drop_late();
    for (Queued& queued : queue_) {
        queued.datagrams.payload = queued.payload;
        client_->send(queued.datagrams);
    }
    queue_.clear();
    queued_bytes_ = 0;
}

void RelayLink::flush() {
    while (client_ && !blocked_ && !client_->outgoing().empty()) {
        io::StreamStep step = stream_.write(base::as_text(client_->outgoing()));
        if (step.state == io::StreamStep::State::done) {
            client_->sent(step.bytes);
        } else if (step.state == io::StreamStep::State::want_write) {
            blocked_ = true;
            stream_.await_writable();
        } else if (step.state == io::StreamStep::State::want_read) {
            return;
        } else {
            return fail(step.error.empty() ? "closes the connection" : std::move(step.error));
        }
    }
}

void RelayLink::check() {
    round_trip_min_.reset();
    if (stream_.is_orphaned()) {
        backoff_.reset();
        return fail("the connection's local address was removed from this machine");
    }
    if (state_ == RelayLinkState::waiting) {
        backoff_.reset();
        retry_ = runtime_.now();
    }
    if (client_) client_->check(runtime_.now());
    flush();
    owner_.on_link_changed(*this);
}

void RelayLink::on_deadline() {
    const base::TimePoint now = runtime_.now();
    drop_late();
    is_overdue_ = unreachable_at_ && now >= *unreachable_at_;
    if (client_) {
        client_->on_deadline(now);
        if (!take_events()) return;
        flush();
    }
    if (state_ == RelayLinkState::idle) return;
    if (!is_used()) {
        disconnect();
        set_state(RelayLinkState::idle);
    } else if (state_ == RelayLinkState::waiting && now >= retry_) {
        connect();
    }
}

std::optional<base::TimePoint> RelayLink::next_deadline() const {
    std::optional<base::TimePoint> next;
    if (client_) next = client_->next_deadline();
    if (state_ == RelayLinkState::waiting) next = retry_;
    if (!is_overdue_) next = base::earliest(next, unreachable_at_);
    if (!queue_.empty()) next = base::earliest(next, queue_.front().since + config_.queued_for);
    if (state_ != RelayLinkState::idle && !keep_ && queue_.empty())
        next = base::earliest(next, used_ + config_.idle_for);
    return next;
}

}  // namespace grapevine::host

// RelayServer: the HTTP request, the proof of the key, and who may use the relay.

#include <algorithm>

#include "base/hashes.hpp"
#include "net/relay/relay_server_client.hpp"

namespace grapevine::relay {

namespace {

constexpr std::string_view kPlainText = "Content-Type: text/plain; charset=utf-8\r\n";
constexpr std::string_view kMetricsType =
    "Content-Type: application/openmetrics-text; version=1.0.0; charset=utf-8\r\n";
constexpr std::size_t kCaptiveChallengeMax = 64;

// Answers a client's captive portal check.
std::string captive_answer(const wire::HttpHead& head) {
    const std::string_view challenge = head.field("x-iroh-challenge");
    const bool plain = std::all_of(challenge.begin(), challenge.end(), [](char c) {
        return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' || c == '-' ||
               c == '_';
    });
    std::string fields;
    if (!challenge.empty() && challenge.size() <= kCaptiveChallengeMax && plain)
        fields = "X-Iroh-Response: response " + std::string(challenge) + "\r\n";
    return http_answer("204 No Content", fields, {});
}

}  // namespace

void RelayServer::greet(Client& client, std::span<std::uint8_t> input) {
    base::Bytes& held = client.greeting->head;
    held.insert(held.end(), input.begin(), input.end());
    const auto head = wire::parse_http_head(base::as_text(held));
    if (!head) {
        ++counters_.greetings_failed;
        return answer(client, http_answer("400 Bad Request", kPlainText, head.error().message + '\n'));
    }
    if (*head) take_request(client, **head);
}

void RelayServer::answer(Client& client, std::string_view text) {
    write_raw(client, base::as_bytes(text));
    end(client);
}

OffersV3 RelayServer::offers_v3(const wire::HttpHead& request) const {
    if (urls_.empty()) return OffersV3::no;
    if (config_.urls.empty()) return OffersV3::without_v2;
    const auto used = wire::RelayUrl::parse("http://" + std::string(request.field("host")));
    const std::string host = used ? authority_of(wire::relay_place({wire::canonical_relay_url(*used)})) : std::string();
    const bool known = std::any_of(urls_.begin(), urls_.end(), [&](const KnownUrl& url) { return url.host == host; });
    return known ? OffersV3::yes : OffersV3::without_v2;
}

std::string RelayServer::health_answer() const {
    if (certificate_ && certificate_->is_invalid)
        return http_answer("503 Service Unavailable", kPlainText,
                           "certificate_expiring: the certificate has expired, or is not valid yet\n");
    const bool warns = certificate_ && certificate_->is_near_end;
    return http_answer("200 OK", kPlainText,
                       warns ? "ok\ncertificate_expiring: the certificate expires soon\n" : "ok\n");
}

void RelayServer::take_request(Client& client, const wire::HttpHead& head) {
    const std::string_view path = head.second.substr(0, head.second.find('?'));
    if (head.first != "GET") return answer(client, http_answer("405 Method Not Allowed", "Allow: GET\r\n", {}));
    if (path.ends_with("/ping")) return answer(client, http_answer("200 OK", "Access-Control-Allow-Origin: *\r\n", {}));
    if (path.ends_with("/generate_204")) return answer(client, captive_answer(head));
    if (path == "/healthz") return answer(client, health_answer());
    if (path == "/metrics" && config_.access.judge)  // A closed mesh tells strangers nothing about its traffic.
        return answer(client,
                      http_answer("403 Forbidden", kPlainText, "see 'grapevine telemetry metrics' on this host\n"));
    if (path == "/metrics") return answer(client, http_answer("200 OK", kMetricsType, metrics()));
    if (path == "/robots.txt") return answer(client, http_answer("200 OK", kPlainText, "User-agent: *\nDisallow: /\n"));
    if (path == "/" || path == "/index.html")
        return answer(client, http_answer("200 OK", kPlainText, "This is a relay for iroh and grapevine nodes.\n"));
    if (!path.ends_with("/relay")) return answer(client, http_answer("404 Not Found", kPlainText, "not found\n"));
    Greeting& greeting = *client.greeting;
    UpgradeAnswer upgrade = answer_upgrade(head, offers_v3(head));
    if (greeting.head.size() != head.bytes)
        upgrade = {http_answer("400 Bad Request", kPlainText, "no bytes may follow the request\n")};
    if (!upgrade.version) {
        ++counters_.greetings_failed;
        if (has_lost_upgrade(head)) ++counters_.lost_upgrades;
        return answer(client, upgrade.text);
    }
    greeting.version = *upgrade.version;
    client.token = token_of(head);
    base::release(greeting.head);
    rng_.fill(greeting.challenge.bytes);
    client.phase = Phase::proving;
    write_raw(client, base::as_bytes(upgrade.text));
    write(client, greeting.challenge);
}

void RelayServer::take_proof(Client& client, base::ByteView bytes) {
    const auto frame = wire::decode_relay_frame(bytes, wire::RelaySide::client);
    if (!frame) return fail(client, frame.error().message);
    const auto* auth = std::get_if<wire::RelayClientAuth>(&*frame);
    if (auth == nullptr) return fail(client, "a frame came before authentication");
    const Greeting& greeting = *client.greeting;
    const auto proves = [&](const KnownUrl& url) {
        return base::verify(auth->id, wire::relay_challenge_message(greeting.challenge, url.canonical),
                            auth->signature);
    };
    const bool proven =
        greeting.version == wire::RelayVersion::v2 ? proves({}) : std::any_of(urls_.begin(), urls_.end(), proves);
    if (!proven && greeting.version == wire::RelayVersion::v3) ++counters_.wrong_signatures;
    if (!proven) return deny(client, "the signature does not match the key, the challenge and the relay's URL");
    client.id = auth->id;
    if (const base::Status allowed = may_use(client); !allowed) return deny(client, allowed.error().message);
    admit(client);
}

base::Status RelayServer::may_use(const Client& client) const {
    const RelayAccess& access = config_.access;
    const bool known = access.everyone() || std::binary_search(access.ids.begin(), access.ids.end(), client.id) ||
                       std::any_of(access.tokens.begin(), access.tokens.end(), [&](const std::string& one) {
                           return base::same_secret(base::as_bytes(one), base::as_bytes(client.token));
                       });
    if (known) return {};
    if (access.judge) return access.judge(client.id, client.token);
    return base::fail(base::ErrorCode::denied, "this key may not use the relay, and no valid token came with it");
}

void RelayServer::set_access(RelayAccess access) {
    config_.access = std::move(access);
    for (const auto& client : slots_) {
        if (client == nullptr || client->phase != Phase::member || may_use(*client)) continue;
        ++counters_.denied;
        end_now(*client);
    }
}

void RelayServer::deny(Client& client, std::string_view reason) {
    ++counters_.denied;
    write(client, wire::RelayDenied{reason});
    end(client);
}

void RelayServer::admit(Client& client) {
    ++counters_.accepted;
    client.greeting.reset();
    --greetings_;
    client.phase = Phase::member;
    client.reader.set_payload_max(wire::kRelayFrameMax);
    enter(silent_, client, now_);
    write(client, wire::RelayConfirmed{});
    Client*& newest = by_id_[client.id];
    client.older = newest;
    newest = &client;
    if (client.older == nullptr) return;
    ++counters_.displaced;
    write(*client.older, wire::RelayStatus::connected_elsewhere);
    std::size_t count = 1;
    Client* oldest = &client;
    for (; oldest->older != nullptr; oldest = oldest->older)
        ++count;
    if (count > config_.same_key_max) end_now(*oldest);
}

std::string RelayServer::metrics() const {
    std::string text;
    const auto line = [&](std::string_view type, std::string_view name, std::string_view help, std::uint64_t value) {
        const std::string full = "grapevine_relay_" + std::string(name);
        text.append("# TYPE ").append(full).append(" ").append(type).append("\n");
        text.append("# HELP ").append(full).append(" ").append(help).append("\n");
        text.append(full).append(type == "counter" ? "_total " : " ").append(std::to_string(value)).append("\n");
    };
    const RelayServerCounters& c = counters_;
    line("gauge", "connections", "Open connections.", connections_);
    line("gauge", "clients", "Keys with a connection.", by_id_.size());
    line("gauge", "queued_bytes", "Bytes that wait for clients that read slowly.", queued_bytes_);
    line("gauge", "unfinished_bytes", "Memory for partly received messages.", unfinished_bytes_);
    if (certificate_) {
        line("gauge", "certificate_expiry_timestamp_seconds", "When the certificate expires, in Unix time.",
             certificate_->ends.unix_ms / 1000);
        line("gauge", "certificate_expiring", "1: the certificate expires soon, or not valid.",
             certificate_->is_near_end || certificate_->is_invalid ? 1 : 0);
    }
    line("counter", "connections_accepted", "Connections that began.", c.connections);
    line("counter", "clients_accepted", "Clients that proved their key and may use the relay.", c.accepted);
    line("counter", "clients_denied", "Clients that may not use the relay, or did not prove their key.", c.denied);
    line("counter", "clients_displaced", "Connections whose key connected again.", c.displaced);
    line("counter", "clients_silent", "Clients that did not answer a ping.", c.silent);
    line("counter", "clients_broken", "Clients that broke the protocol.", c.broken);
    line("counter", "clients_stuck", "Clients that did not read while all memory was taken.", c.stuck);
    line("counter", "clients_unfinished", "Clients that did not complete a message in time.", c.unfinished);
    line("counter", "greetings_failed", "Connections that ended before authentication.", c.greetings_failed);
    line("counter", "greetings_dropped", "Unauthenticated connections that were evicted.", c.greetings_dropped);
    line("counter", "refused_full", "Connections beyond the limit.", c.refused_full);
    line("counter", "crowded_out", "Connections that were evicted because their host had the most.", c.crowded_out);
    line("counter", "pauses", "Times that a client was paused by a rate limit.", c.pauses);
    line("counter", "received_bytes", "Bytes from clients.", c.bytes_in);
    line("counter", "frames_forwarded", "Frames of datagrams for clients.", c.frames_forwarded);
    line("counter", "forwarded_bytes", "Bytes of forwarded frames.", c.bytes_forwarded);
    line("counter", "dropped_unknown", "Frames for a key without a connection.", c.dropped_unknown);
    line("counter", "dropped_full", "Frames for clients that read too slowly.", c.dropped_full);
    line("counter", "notices_dropped", "Control frames dropped for lack of room.", c.notices_dropped);
    return text + "# EOF\n";
}

}  // namespace grapevine::relay

#include "host/discovery/pkarr_finder.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/encoding.hpp"
#include "net/wire/pkarr.hpp"

namespace grapevine::host {

namespace {

constexpr unsigned kNotFound = 404;
// Delay after an address change, so that the rest of the node has seen the new addresses.
constexpr base::Duration kPutDelay = std::chrono::milliseconds(200);

}  // namespace

// Reuses the parser for relay URLs, whose normal form has a scheme, a host and a non-empty path.
base::Result<HttpPlace> parse_http_url(std::string_view text) {
    const auto url = wire::RelayUrl::parse(text);
    if (!url) return tl::unexpected(url.error());
    std::string_view rest = url->text;
    HttpPlace place;
    place.server.https = rest.starts_with("https://");
    rest.remove_prefix(place.server.https ? 8 : 7);
    place.path = rest.substr(rest.find('/'));
    while (place.path.ends_with('/'))
        place.path.pop_back();
    rest = rest.substr(0, rest.find('/'));
    place.server.port = place.server.https ? 443 : 80;
    const std::size_t colon = rest.rfind(':');
    if (colon != std::string_view::npos && rest.find(']', colon) == std::string_view::npos) {
        std::from_chars(rest.data() + colon + 1, rest.data() + rest.size(), place.server.port);
        rest = rest.substr(0, colon);
    }
    if (rest.starts_with('[')) rest = rest.substr(1, rest.size() - 2);
    place.server.host = rest;
    return place;
}

PkarrFinder::PkarrFinder(io::Runtime& runtime, const HttpPlace& place, const base::SecretKey& key,
                         std::function<wire::EndpointAddr()> own, Found found)
    : runtime_(runtime),
      key_(key),
      own_(std::move(own)),
      found_(std::move(found)),
      path_(place.path),
      client_(runtime, place.server) {}

std::string PkarrFinder::path_of(const base::EndpointId& id) const {
    return path_ + "/" + base::zbase32_encode(id.view());
}

void PkarrFinder::publish(const std::vector<base::SocketAddr>& /*addrs*/) {
    put_after(kPutDelay);
}

void PkarrFinder::put_after(base::Duration delay) {
    timer_.after(runtime_, delay, delay / 8, [this] { put(); });
}

void PkarrFinder::put() {
    if (is_putting_) return put_after(kRetry);
    last_timestamp_us_ = std::max(runtime_.wall_now().unix_ms * 1000, last_timestamp_us_ + 1);
    body_ = base::to_text(wire::encode(wire::make_pkarr(key_, {own_().addrs, {}}, last_timestamp_us_)));
    is_putting_ = true;
    HttpRequest request;
    request.method = "PUT";
    request.path = path_of(key_.id());
    request.headers = {{"Content-Type", "application/x-pkarr-signed-packet"}};
    request.body = body_;
    client_.request(std::move(request), [this](const HttpResult& result) { on_put(result); });
}

void PkarrFinder::on_put(const HttpResult& result) {
    is_putting_ = false;
    const bool is_kept = result && result->status / 100 == 2;
    if (is_kept)
        failure_.clear();
    else
        log_failure("this node cannot be published: " +
                    (result ? "status " + std::to_string(result->status) : result.error().message));
    put_after(is_kept ? kRepublish : kRetry);
}

void PkarrFinder::look_up(const base::EndpointId& id) {
    HttpRequest request;
    request.path = path_of(id);
    request.answer_bytes_max = wire::kPkarrBodyMax;
    client_.request(std::move(request), [this, id](const HttpResult& result) { on_got(id, result); });
}

void PkarrFinder::on_got(const base::EndpointId& id, const HttpResult& result) {
    if (!result) return log_failure(result.error().message);
    if (result->status == kNotFound) return;
    if (result->status != 200) return log_failure("status " + std::to_string(result->status));
    const auto packet = wire::decode_pkarr(id, base::as_bytes(result->body));
    auto txt = packet ? wire::endpoint_txt_in(*packet, id) : tl::unexpected(packet.error());
    if (!txt) return log_failure(txt.error().message);
    failure_.clear();
    found_({{id, std::move(txt->addrs)}});
}

// Suppresses repeats of the same failure.
void PkarrFinder::log_failure(const std::string& text) {
    if (std::exchange(failure_, text) == text) return;
    runtime_.log().write(io::LogLevel::warn, "paths.pkarr", "%s", text.c_str());
}

}  // namespace grapevine::host

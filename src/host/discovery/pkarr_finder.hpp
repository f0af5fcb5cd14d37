#pragma once

// Publishes this node at a pkarr server, and looks up others there by id (net/wire/pkarr.hpp). It uses PUT and GET on
// <url>/<z-base-32 of the id>, as iroh does with https://dns.iroh.link/pkarr.
//
// The packet holds the addresses of this node's ticket, and is sent again every kRepublish. The packets of others are
// accepted only with a valid signature.

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/ed25519.hpp"
#include "host/discovery/finder.hpp"
#include "host/http/http_client.hpp"
#include "net/wire/addr.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::host {

// A parsed URL of the form "https://host:port/path", without a trailing slash.
struct HttpPlace {
    HttpServer server;
    std::string path;
};
base::Result<HttpPlace> parse_http_url(std::string_view text);

class PkarrFinder final : public Finder {
public:
    static constexpr base::Duration kRepublish = std::chrono::minutes(5);
    static constexpr base::Duration kRetry = std::chrono::seconds(30);

    // `runtime` outlives the finder. `own` supplies the data to publish.
    PkarrFinder(io::Runtime& runtime, const HttpPlace& place, const base::SecretKey& key,
                std::function<wire::EndpointAddr()> own, Found found);
    PkarrFinder(const PkarrFinder&) = delete;
    PkarrFinder& operator=(const PkarrFinder&) = delete;

    void look_up(const base::EndpointId& id) override;
    void publish(const std::vector<base::SocketAddr>& addrs) override;

private:
    void put();
    void put_after(base::Duration delay);
    void on_put(const HttpResult& result);
    void on_got(const base::EndpointId& id, const HttpResult& result);
    void log_failure(const std::string& text);
    [[nodiscard]] std::string path_of(const base::EndpointId& id) const;

    io::Runtime& runtime_;
    base::SecretKey key_;
    std::function<wire::EndpointAddr()> own_;
    Found found_;
    std::string path_;
    std::string body_;  // The body of the PUT in progress.
    bool is_putting_ = false;
    std::uint64_t last_timestamp_us_ = 0;
    std::string failure_;  // The last failure logged.
    io::Task timer_;
    HttpClient client_;  // Declared last, because its callbacks use the other members.
};

}  // namespace grapevine::host

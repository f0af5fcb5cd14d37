#include "tools/supervisor/service_flow.hpp"

#include <utility>

#include <boost/json/serialize.hpp>

#include "cli/shared/stdio.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::apps {

ServiceFlow::ServiceFlow(io::Runtime& runtime, End server, End client)
    : runtime_(runtime), server_(std::move(server)), client_(std::move(client)) {
    const auto page = [](const httpd::HttpRequest&) {
        return httpd::HttpResponse{200, "text/plain", "the shop is open\n"};
    };
    auto backend = httpd::HttpServer::start(runtime, base::SocketAddr::v4(127, 0, 0, 1, 0), {}, {{"GET", "/", page}});
    if (!backend) {
        remark("the demo's service: " + backend.error().message);
        return;
    }
    backend_ = std::move(*backend);
    tick();
}

void ServiceFlow::tick() {
    timer_.after(runtime_, std::chrono::seconds(1), {}, [this] { tick(); });
    if (connection_) return fetch();
    if (!exposing_.is_open()) expose_and_dial();
}

void ServiceFlow::expose_and_dial() {
    const boost::json::object rule{
        {"op", "forwarding"},
        {"temporary", true},
        {"expose", boost::json::array{"shop=" + backend_->address().text()}},
        {"allow", boost::json::array{"shop=" + client_.name.substr(0, client_.name.rfind('.'))}}};
    const auto dial = [this](const base::Result<std::string>&) {
        auto client = host::ControlClient::connect(client_.data_dir, host::ControlStream::kSendDeadline);
        const boost::json::object request{{"op", "dial"}, {"name", server_.name + "/shop"}};
        if (client && client->send(boost::json::serialize(request), host::ControlStream::kSendDeadline))
            connection_ = std::move(*client);
        is_connected_ = false;
        requests_ = 0;
    };
    if (std::exchange(is_exposed_, true)) return dial({});
    exposing_.ask(server_.data_dir, boost::json::serialize(rule), std::chrono::seconds(5), dial);
}

// The first line is the answer to `dial`. The others are the web server's.
void ServiceFlow::fetch() {
    auto line = connection_->try_line();
    for (; line && *line; line = connection_->try_line())
        is_connected_ = is_connected_ || (*line)->starts_with(R"({"ok":true)");
    if (!line) {
        is_exposed_ = is_connected_;
        return connection_.reset();
    }
    if (!is_connected_) return;
    if (requests_++ >= kRequestsOfConnection) return io::finish_sending(connection_->fd());
    const std::string request = "GET / HTTP/1.1\r\nHost: " + backend_->address().text() + "\r\n\r\n";
    io::send_some(connection_->fd(), base::as_bytes(request));
}

}  // namespace grapevine::apps

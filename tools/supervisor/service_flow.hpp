#pragma once

// The forwarded service of `up --demo`. A small web server in this process is exposed at one node as `shop`, and a
// client at another fetches a page from it each second. It takes a new connection every kRequestsOfConnection requests.
// If one fails, the rule is set again, because the server's node may have restarted.

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "host/control/control_stream.hpp"
#include "tools/console/http/http_server.hpp"

namespace grapevine::apps {

class ServiceFlow {
public:
    static constexpr int kRequestsOfConnection = 10;

    struct End {
        std::string name;
        std::filesystem::path data_dir;
    };
    // If the web server cannot start, that is said on standard error, and nothing flows.
    ServiceFlow(io::Runtime& runtime, End server, End client);

private:
    void tick();
    void expose_and_dial();
    void fetch();

    io::Runtime& runtime_;
    End server_, client_;
    std::unique_ptr<httpd::HttpServer> backend_;
    host::ControlStream exposing_{runtime_};
    std::optional<host::ControlClient> connection_;
    bool is_exposed_ = false, is_connected_ = false;
    int requests_ = 0;
    io::Task timer_;
};

}  // namespace grapevine::apps

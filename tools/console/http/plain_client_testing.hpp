#pragma once

// A plain socket client for tests of the HTTP server.

#include <algorithm>
#include <string>
#include <string_view>

#include "base/socket_addr.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/sockets_testing.hpp"

namespace grapevine::httpd::testing {

inline constexpr int kPatienceMs = 20'000;

// A client on plain sockets, so that it can misbehave.
class Client {
public:
    explicit Client(const base::SocketAddr& address)
        : socket_(io::connected_to(address)), connected_(socket_.valid()) {}

    void send(std::string_view text) {
        while (!text.empty() && connected_ && io::wait_for({.fd = socket_.get(), .to_read = false, .to_write = true})) {
            const io::Transfer sent = io::send_some(socket_.get(), base::as_bytes(text));
            if (sent.error != 0) return;
            text.remove_prefix(sent.bytes);
        }
    }

    // Whether the other side closed, within our patience.
    bool closed() {
        while (receive()) {
        }
        return ended_;
    }

    // One answer, by its Content-Length.
    std::string answer() {
        for (;;) {
            const std::size_t head = received_.find("\r\n\r\n");
            if (head != std::string::npos) {
                const std::size_t at = received_.find("Content-Length: ");
                const std::size_t length = at < head ? std::stoul(received_.substr(at + 16, 20)) : 0;
                if (received_.size() >= head + 4 + length) {
                    std::string out = received_.substr(0, head + 4 + length);
                    received_.erase(0, head + 4 + length);
                    return out;
                }
            }
            if (!receive()) return "";
        }
    }

    std::string ask(const std::string& request) {
        send(request);
        return answer();
    }

    // What came so far, once it holds `text`; else what came until the other side closed.
    const std::string& until(std::string_view text) {
        std::size_t from = 0;
        while (received_.find(text, from) == std::string::npos) {
            from = received_.size() - std::min(received_.size(), text.size());
            if (!receive()) break;
        }
        return received_;
    }
    void forget() { received_.clear(); }
    void receive_little() { io::set_option(socket_.get(), SOL_SOCKET, SO_RCVBUF, 4096); }

    [[nodiscard]] bool connected() const { return connected_; }

private:
    bool receive() {
        if (!connected_ || !io::wait_for({socket_.get()}, std::chrono::milliseconds(kPatienceMs))) return false;
        char buffer[64 * 1024];
        const io::Transfer got = io::read_some(socket_.get(), buffer);
        if (got.is_end()) {
            ended_ = true;
            return false;
        }
        received_.append(buffer, got.bytes);
        return true;
    }

    io::Fd socket_;
    std::string received_;
    bool connected_ = false;
    bool ended_ = false;
};

}  // namespace grapevine::httpd::testing

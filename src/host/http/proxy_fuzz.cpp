// Proxy variables and answers to CONNECT: whatever they hold, nothing can be smuggled into a request, no error repeats
// the variable's value, and an answer is judged within the limit of a head.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "host/http/proxy.hpp"
#include "net/wire/http_head.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    const std::string text(base::as_text({data, size}));
    const std::string with_password = "http://user:hunter2" + text + "@proxy:3128";
    for (const std::string& url : {text, with_password, "http://proxy" + text}) {
        const auto proxy = host::parse_proxy("HTTPS_PROXY", url);
        const std::string shown = proxy ? proxy->text() : proxy.error().message;
        GRAPEVINE_ASSERT(url != with_password || shown.find("hunter2") == std::string::npos,
                         "the password is not shown");
        if (!proxy) continue;
        const std::string request = host::connect_request(*proxy, "relay.example", 443);
        GRAPEVINE_ASSERT(std::count(request.begin(), request.end(), '\n') == (proxy->credentials.empty() ? 3 : 4),
                         "the request has its own lines only");
    }
    for (const char* host : {"relay.example", "10.1.2.3", "2001:db8::1"})
        for (const char* prefix : {"", "10.0.0.0/", "2001:db8::/"})
            static_cast<void>(host::is_exempt(prefix + text, host, 443));
    for (const std::string& input : {text, "HTTP/1.1 " + text, "HTTP/1.1 4" + text + "\r\n\r\n"}) {
        const host::ConnectAnswer answer = host::read_connect_answer({}, input);
        GRAPEVINE_ASSERT(answer.state != host::ConnectAnswer::State::incomplete || input.size() < wire::kHttpHeadMax,
                         "the head is limited");
        GRAPEVINE_ASSERT(answer.why.find('\n') == std::string::npos, "the reason is one line");
    }
    return 0;
}

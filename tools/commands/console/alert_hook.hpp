#pragma once

// Passes the console's alerts to a command or a webhook.
//
// Rules
//  1. The command and the URL are independent, and each gets one notice at a time. After `time_max` a notice is given
//     up, and a command is killed with its children.
//  2. /bin/sh runs the command. The notice is a JSON object on its stdin. It is also in the environment, as
//     GRAPEVINE_ALERT (begins, ends) and GRAPEVINE_ALERT_ with KIND, SEVERITY, NODE, MESH and TEXT.
//  3. A URL that does not answer with 2xx is tried kTriesMax times, `try_again` apart.
//  4. Failures are logged as warnings. At most kWaitingMax notices wait, and the log says how many more were dropped.

#include <memory>
#include <string>
#include <vector>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "cli/node/exec_jobs.hpp"
#include "host/http/http_client.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/console/world/alert_notices.hpp"

namespace grapevine::apps {

struct AlertHookOptions {
    std::string command;
    std::string url;
    base::Duration time_max = std::chrono::seconds(30);
    base::Duration try_again = std::chrono::seconds(5);
};

// The flags --alert-command and --alert-url. alert_options() parses them, and fails for an invalid URL.
std::vector<cli::Flag> alert_flags();
base::Result<AlertHookOptions> alert_options(const cli::Parsed& parsed);

class AlertHook {
public:
    static constexpr std::size_t kWaitingMax = 256;
    static constexpr int kTriesMax = 3;

    // `options` must have been validated by alert_options().
    AlertHook(io::Runtime& runtime, const AlertHookOptions& options);
    // Abandons notices in flight.
    ~AlertHook();
    AlertHook(const AlertHook&) = delete;
    AlertHook& operator=(const AlertHook&) = delete;

    void tell(const console::AlertNotice& notice);

private:
    struct Item {
        std::string json;
        std::vector<std::string> environment;
        int tries = 0;
    };
    class Line;
    class Command;
    class Url;

    std::vector<std::unique_ptr<Line>> lines_;
};

}  // namespace grapevine::apps

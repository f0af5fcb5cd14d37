#pragma once

// Connects the console to the supervisor of `grapevine up` (docs/reference/supervisor.md). It feeds the supervisor's
// `watch` and `list` into the world, and turns actions into its operations.
//
// Rules
//  1. It uses the supervisor in the given directory, or else this user's only one
//     (host/control/supervisor_registry.hpp). If there are several it uses none, and why_not() says so.
//  2. A supervisor that was given or seen before, and is missing, is shown as a source that is down. It is looked for
//     again with a backoff from kRetryFirst to kRetryMax.
//  3. At most kAsksMax operations are in flight; more fail as busy. The supervisor answers within 30 s.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "host/control/control_stream.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/console/supervisor_client.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

// Decodes a row of `list` or a line of `watch`. Returns nullopt if it does not describe a process.
std::optional<ProcessFact> decode_process(const boost::json::object& object);
// Decodes a line of `watch` about a fault, a soak or tests. Returns nullopt for any other line.
std::optional<ExperimentFact> decode_experiment_news(const boost::json::object& object);

class SupervisorSocket : public SupervisorClient {
public:
    static constexpr base::Duration kRetryFirst = std::chrono::milliseconds(250);
    static constexpr base::Duration kRetryMax = std::chrono::seconds(5);
    // Replaces kRetryMax if a directory was given, because its supervisor may be starting.
    static constexpr base::Duration kRetryMaxGiven = std::chrono::seconds(1);
    static constexpr base::Duration kAnswerWithin = std::chrono::seconds(35);
    static constexpr std::size_t kAsksMax = 32;

    // The world to update, and a callback that runs after each update.
    struct Told {
        WorldInput* input = nullptr;
        std::function<Moment()> moment;
        std::function<void()> changed;
    };

    // An empty `directory` selects the only running supervisor.
    SupervisorSocket(io::Runtime& runtime, std::filesystem::path directory)
        : runtime_(runtime), given_(std::move(directory)) {}

    // Starts looking for the supervisor.
    void start(Told told);

    [[nodiscard]] bool present() const override { return open_; }
    [[nodiscard]] std::string why_not() const override { return open_ ? std::string{} : why_not_; }
    void ask(const boost::json::object& request, Done done) override;

private:
    void connect();
    [[nodiscard]] base::Result<std::filesystem::path> find() const;
    void lose(const std::string& why);
    void on_line(std::string_view line);
    void tell(const boost::json::object& process);

    io::Runtime& runtime_;
    std::filesystem::path given_;
    Told told_;
    std::filesystem::path directory_;
    host::ControlStream events_{runtime_, io::ControlPeer::supervisor};
    io::Task retry_;
    base::Duration retry_after_ = kRetryFirst;
    bool open_ = false;
    bool expected_ = false;
    std::string why_not_ = "not looked for yet";
    std::list<host::ControlStream> asks_;
};

}  // namespace grapevine::console

#pragma once

// Runs `grapevine console`, with its collector, as a child of `up`.
//
// - Like a node, it never outlives this process (child_process.hpp).
// - It listens where the user said, or else on kUsual, or else on a free port. After a restart it uses the same port,
//   so that open pages find it again.
// - If it dies, that is reported, and it is restarted with a backoff from kAgainFirst to kAgainMost. Running for
//   kStable resets the backoff. A console that was never ready is given up.
// - Its stderr goes to console.log in its directory. The link with the token appears only in its ready line.

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "platform/loop/task.hpp"
#include "tools/supervisor/child_process.hpp"

namespace grapevine::apps {

class ConsoleChild {
public:
    static constexpr std::string_view kUsual = "127.0.0.1:19090";
    static constexpr std::string_view kAnyPort = "127.0.0.1:0";
    static constexpr base::Duration kReadyWithin = std::chrono::seconds(10);
    static constexpr base::Duration kAgainFirst = std::chrono::milliseconds(500);
    static constexpr base::Duration kAgainMost = std::chrono::seconds(30);
    static constexpr base::Duration kStable = std::chrono::minutes(1);

    using Say = std::function<void(const std::string& line)>;

    // Credentials for closed meshes.
    struct Entry {
        std::string authority;  // The authority of the console's own mesh.
        std::vector<std::filesystem::path> tickets;
    };

    struct Config {
        std::filesystem::path programs;     // The directory of the grapevine command.
        std::filesystem::path directory;    // The store's directory.
        std::filesystem::path run_dir;      // The directory of the supervisor to query; may be empty.
        std::string mesh;                   // The mesh that the console joins; empty for none.
        Entry entry;                        // Empty: its mesh is open.
        std::optional<std::string> listen;  // An address and port.
        std::vector<std::string> more{};    // Extra command-line arguments.
    };

    // Admits the console to the first `meshes` meshes of a closed run: as a member of the first and a visitor of the
    // rest, with the grant to observe.
    static base::Result<Entry> admit(const std::filesystem::path& run_dir, std::size_t meshes,
                                     const std::filesystem::path& directory);

    ConsoleChild(io::Runtime& runtime, Config config, Say say)
        : runtime_(runtime),
          config_(std::move(config)),
          listen_(config_.listen.value_or(std::string(kUsual))),
          choice_(config_.listen ? Choice::made : Choice::usual),
          say_(std::move(say)) {}
    ~ConsoleChild() { cancel_timer(); }
    ConsoleChild(const ConsoleChild&) = delete;
    ConsoleChild& operator=(const ConsoleChild&) = delete;

    // Calls `decided` once, asynchronously, when the console is ready or has failed to start.
    void start(std::function<void()> decided);
    // Sends SIGTERM, and SIGKILL after ChildProcess::kStopGrace. Calls `done` once the process has been reaped.
    void stop(std::function<void()> done);

    // url() and link() are empty until the console has first become ready.
    [[nodiscard]] const std::string& url() const { return url_; }
    [[nodiscard]] const std::string& link() const { return link_; }
    [[nodiscard]] bool running() const { return state_ == State::ready; }

private:
    enum class State : std::uint8_t { absent, starting, ready, stopping };
    // made: the listen address is settled. usual: kUsual is being tried.
    enum class Choice : std::uint8_t { made, usual };

    void begin();
    base::Status launch();
    void on_ready_line(std::string_view line);
    void on_exit(int wait_status);
    void try_any_port();
    void start_again();
    void cancel_timer();
    void decide();

    io::Runtime& runtime_;
    Config config_;
    std::string listen_;
    Choice choice_;
    Say say_;
    State state_ = State::absent;
    std::string url_;
    std::string link_;
    std::unique_ptr<ChildProcess> process_;  // Empty before the first start.
    io::Task timer_;                         // The timeout for readiness, or the delay before a restart.
    base::Duration again_ = kAgainFirst;
    std::function<void()> decided_;
    std::function<void()> done_;
};

// The id of the node that will run in `data_dir`. Its key is created if it has none.
base::Result<std::string> id_in(const std::filesystem::path& data_dir);

}  // namespace grapevine::apps

#include "platform/process/service_manager.hpp"

#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "platform/files/temp_dir_testing.hpp"

namespace grapevine::io {
namespace {

using ServiceVariables = std::map<std::string, std::string>;

struct Made {
    std::vector<std::string> warnings;
    ServiceManager manager;
    explicit Made(const ServiceVariables& variables)
        : manager(
              [&](const char* name) -> const char* {
                  const auto it = variables.find(name);
                  return it == variables.end() ? nullptr : it->second.c_str();
              },
              ::getpid(), warnings) {}
};

// The manager's end, at a path or an abstract name.
class Listener {
public:
    explicit Listener(std::string name) : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
        sockaddr_un addr{};
        addr.sun_family = AF_UNIX;
        if (name.front() == '@') name.front() = '\0';
        name.copy(addr.sun_path, sizeof addr.sun_path - 1);
        const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
        EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<const sockaddr*>(&addr), length), 0);
    }
    std::string heard() const {
        std::string text(1024, '\0');
        const ssize_t got = ::recv(socket_.get(), text.data(), text.size(), 0);
        return text.substr(0, got < 0 ? 0 : static_cast<std::size_t>(got));
    }

private:
    Fd socket_;
};

TEST(ServiceManager, IsToldByPathAndByAbstractName) {
    const TempDir dir;
    for (const std::string& name :
         {(dir.path() / "notify").string(), "@grapevine-test-" + std::to_string(::getpid())}) {
        const Listener listener(name);
        const Made made({{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "4000000"}});
        EXPECT_TRUE(made.warnings.empty());
        EXPECT_EQ(made.manager.sign_every(), base::Duration(std::chrono::seconds(2)));
        EXPECT_TRUE(made.manager.tell("READY=1\n" + status_assignment("all\nis well")));
        EXPECT_EQ(listener.heard(), "READY=1\nSTATUS=all\\x0ais well");
    }
}

TEST(ServiceManager, ThatIsGoneOrFullNeverBlocks) {
    const TempDir dir;
    const std::string name = dir.path() / "notify";
    const Made made({{"NOTIFY_SOCKET", name}});
    EXPECT_FALSE(made.manager.tell("READY=1"));
    const Listener listener(name);
    int taken = 0;
    while (made.manager.tell("STATUS=x"))
        ++taken;  // Nobody reads: the kernel's queue fills.
    EXPECT_GT(taken, 0);
}

TEST(ServiceManager, AbsentMeansSilence) {
    const Made made({});
    EXPECT_TRUE(made.warnings.empty());
    EXPECT_FALSE(made.manager.is_present());
    EXPECT_FALSE(made.manager.tell("READY=1"));
}

TEST(ServiceManager, OfAnotherProcessHasNoWatchdogHere) {
    const Made made({{"NOTIFY_SOCKET", "/run/x"}, {"WATCHDOG_USEC", "4000000"}, {"WATCHDOG_PID", "1"}});
    EXPECT_TRUE(made.warnings.empty());
    EXPECT_FALSE(made.manager.sign_every());
}

TEST(ServiceManager, NonsenseIsAWarningInWords) {
    struct Case {
        ServiceVariables variables;
        std::string_view words;
    };
    const std::vector<Case> cases = {
        {{{"WATCHDOG_USEC", "4000000"}}, "no usable NOTIFY_SOCKET"},
        {{{"NOTIFY_SOCKET", "relative"}}, "neither an absolute path nor an abstract socket"},
        {{{"NOTIFY_SOCKET", "@"}}, "neither an absolute path nor an abstract socket"},
        {{{"NOTIFY_SOCKET", "/" + std::string(200, 'x')}}, "neither an absolute path nor an abstract socket"},
        {{{"NOTIFY_SOCKET", "/run/x"}, {"WATCHDOG_USEC", "soon"}}, "is not a number of microseconds"},
        {{{"NOTIFY_SOCKET", "/run/x"}, {"WATCHDOG_USEC", "0"}}, "is not a number of microseconds"},
        {{{"NOTIFY_SOCKET", "/run/x"}, {"WATCHDOG_USEC", "18446744073709551615"}}, "is not a number of microseconds"},
        {{{"NOTIFY_SOCKET", "/run/x"}, {"WATCHDOG_USEC", "1"}}, "is too short"}};
    for (const Case& wrong : cases) {
        const Made made(wrong.variables);
        ASSERT_EQ(made.warnings.size(), 1U) << wrong.words;
        EXPECT_NE(made.warnings.front().find(wrong.words), std::string::npos) << made.warnings.front();
        EXPECT_GE(made.manager.sign_every().value_or(ServiceManager::kSignEveryMin), ServiceManager::kSignEveryMin);
    }
}

}  // namespace
}  // namespace grapevine::io

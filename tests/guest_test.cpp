// The shared library is a guest in its process: running nodes changes nothing that belongs to the host.

#include <clocale>
#include <csignal>
#include <cstdint>
#include <locale>
#include <map>
#include <string>

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <grapevine/grapevine.hpp>

namespace {
int allocator_calls = 0;  // NOLINT(*-non-const-global-variables)
}

// The allocator's settings cannot be read, so these stand in for the C library's functions and count the attempts.
extern "C" [[gnu::visibility("default")]] int mallopt(int, int) noexcept {
    return ++allocator_calls;
}
extern "C" [[gnu::visibility("default")]] int malloc_trim(std::size_t) noexcept {
    return ++allocator_calls;
}

namespace grapevine {
namespace {

std::map<std::string, std::string> process_settings() {
    std::map<std::string, std::string> settings;
    sigset_t blocked;
    ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    for (int signal = 1; signal < NSIG; ++signal) {
        struct sigaction action{};
        ::sigaction(signal, nullptr, &action);
        settings["signal " + std::to_string(signal)] =
            std::to_string(reinterpret_cast<std::uintptr_t>(action.sa_handler)) + " " +
            std::to_string(action.sa_flags) + " " + std::to_string(::sigismember(&blocked, signal));
    }
    for (int resource = 0; resource < RLIM_NLIMITS; ++resource) {
        rlimit limit{};
        ::getrlimit(static_cast<__rlimit_resource_t>(resource), &limit);
        settings["limit " + std::to_string(resource)] =
            std::to_string(limit.rlim_cur) + " " + std::to_string(limit.rlim_max);
    }
    const mode_t mask = ::umask(0);
    ::umask(mask);
    settings["umask"] = std::to_string(mask);
    settings["locale"] = std::string(std::setlocale(LC_ALL, nullptr)) + " " + std::locale().name();
    return settings;
}

TEST(Guest, NodesLeaveTheirProcessAsItWas) {
    rlimit files{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = 512;  // Fewer than a relay would like.
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &files), 0);
    const auto before = process_settings();
    {
        Loop loop;
        NodeOptions options;
        options.mesh = "mesh1";
        options.type = "gateway";
        options.bind = {"127.0.0.1:0"};
        options.serve_relay = true;
        const auto first = Node::start(loop, options);
        ASSERT_TRUE(first) << first.error().message;
        options.type = "broker";
        options.serve_relay = false;
        options.seeds = {(*first)->ticket()};
        const auto second = Node::start(loop, options);
        ASSERT_TRUE(second) << second.error().message;
        (*second)->on_event([&](const auto&) {
            if ((*second)->directory().size() == 2) loop.stop();
        });
        loop.after(std::chrono::seconds(30), [&] { loop.stop(); });
        loop.run();
        ASSERT_EQ((*second)->directory().size(), 2U);
        EXPECT_EQ(process_settings(), before);
    }
    EXPECT_EQ(process_settings(), before);
    EXPECT_EQ(allocator_calls, 0);
}

}  // namespace
}  // namespace grapevine

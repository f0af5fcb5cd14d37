#include "platform/net/control_socket.hpp"

#include "platform/windows.hpp"

#include <tlhelp32.h>

#include <gtest/gtest.h>

#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {
namespace {

int own_threads() {
    const Handle all(::CreateToolhelp32Snapshot(TH32CS_SNAPTHREAD, 0));
    THREADENTRY32 thread{};
    thread.dwSize = sizeof thread;
    int count = 0;
    for (BOOL is_next = ::Thread32First(all.get(), &thread); is_next; is_next = ::Thread32Next(all.get(), &thread))
        count += thread.th32OwnerProcessID == ::GetCurrentProcessId() ? 1 : 0;
    return count;
}

TEST(ControlPipe, ItsThreadsEndWhenBothSidesHaveClosed) {
    const TempDir dir;
    Runtime runtime;
    const auto listener = ControlListener::open(dir.path() / kControlSocketName, 4, 0600).value();
    const int before = own_threads();
    for (int i = 0; i < 10; ++i) {
        const Fd client = connect_control_socket(dir.path()).value();
        ASSERT_TRUE(wait_for({listener->fd()}, std::chrono::seconds(30)));
        ASSERT_TRUE(listener->accept().value().socket.valid());
    }
    EXPECT_TRUE(run_until(runtime, [&] { return own_threads() <= before; })) << own_threads() - before << " are left";
}

}  // namespace
}  // namespace grapevine::io

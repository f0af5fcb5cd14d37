#include "platform/log/output.hpp"

#include <array>
#include <regex>
#include <string>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <pty.h>
#include <sys/socket.h>
#include <termios.h>
#include <unistd.h>

#include "platform/log/log.hpp"
#include "platform/loop/runtime_testing.hpp"

namespace grapevine::io {
namespace {

struct Ends {
    Fd reader, writer;
};

Ends make_pipe() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0);
    return {Fd(ends[0]), Fd(ends[1])};
}

Ends make_socket() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
    return {Fd(ends[0]), Fd(ends[1])};
}

// A terminal whose other end nobody reads; Ctrl-S, by what it does.
Ends make_stopped_terminal() {
    int master = -1;
    int slave = -1;
    EXPECT_EQ(::openpty(&master, &slave, nullptr, nullptr, nullptr), 0);
    EXPECT_EQ(::tcflow(slave, TCOOFF), 0);
    return {Fd(master), Fd(slave)};
}

bool is_blocking(int fd) {
    return (::fcntl(fd, F_GETFL) & O_NONBLOCK) == 0;
}

std::string read_all(int fd) {
    ::fcntl(fd, F_SETFL, O_NONBLOCK);
    std::string all;
    std::array<char, 65536> chunk{};
    for (ssize_t got = 0; (got = ::read(fd, chunk.data(), chunk.size())) > 0;)
        all.append(chunk.data(), static_cast<std::size_t>(got));
    return all;
}

// Each of them blocked the writer for ever before.
TEST(StreamWriter, NeverWaitsAndLeavesTheDescriptorAsItIs) {
    for (const auto make : {make_pipe, make_socket, make_stopped_terminal}) {
        const Ends ends = make();
        StreamWriter writer(ends.writer.get());
        const std::string line(3000, 'x');
        std::size_t taken = 0;
        std::size_t more = 0;
        while ((more = writer.write(line)) > 0)
            taken += more;
        EXPECT_EQ(writer.error(), 0);
        EXPECT_LT(taken, std::size_t{16} << 20U);
        EXPECT_TRUE(is_blocking(ends.writer.get()));
    }
}

TEST(StreamWriter, SaysWhyNothingCanBeWritten) {
    Ends ends = make_pipe();
    ends.reader.reset();
    ::signal(SIGPIPE, SIG_IGN);
    StreamWriter gone(ends.writer.get());
    EXPECT_EQ(gone.write("x"), 0U);
    EXPECT_EQ(gone.error(), EPIPE);
    const Fd full(::open("/dev/full", O_WRONLY | O_CLOEXEC));
    StreamWriter disk(full.get());
    EXPECT_EQ(disk.write("x"), 0U);
    EXPECT_EQ(disk.error(), ENOSPC);
}

// How many lines the log says that it lost.
std::uint64_t told_lost(const std::string& text) {
    static const std::regex words(": ([0-9]+) lines? (was|were) lost");
    std::uint64_t sum = 0;
    for (std::sregex_iterator at(text.begin(), text.end(), words); at != std::sregex_iterator(); ++at)
        sum += std::stoull((*at)[1]);
    return sum;
}

// Without this the loop of a node stood in write(2) until its neighbours called it dead.
TEST(Log, LosesLinesInsteadOfWaitingAndSaysHowMany) {
    const Ends ends = make_pipe();
    Log log(telemetry::Filter(), LogFormat::human, ends.writer.get());
    const std::string text(900, 'x');
    const auto write = [&](int number) {
        telemetry::LogRecord record{0, LogLevel::warn, telemetry::Target::io, "io", std::to_string(number) + text, {},
                                    {}};
        record.unix_ns = static_cast<std::uint64_t>(number + 1) * 1'000'000'000;  // Another second: no other limit.
        log.write(record);
    };
    int number = 0;
    while (log.lost() == 0)
        write(number++);
    write(number++);
    write(number++);
    EXPECT_EQ(log.lost(), 3U);
    const std::string before = read_all(ends.reader.get());
    EXPECT_EQ(before.back(), '\n');
    write(number);
    const std::string after = read_all(ends.reader.get());
    // What a short line says of some of them may have had room before.
    EXPECT_EQ(told_lost(before) + told_lost(after), 3U) << after.substr(0, 200);
    EXPECT_NE(after.find(": " + std::to_string(number) + "xxx"), std::string::npos);
    EXPECT_EQ(log.lost(), 3U);
}

// What a reader gets that begins to read late.
TEST(Output, ArrivesWholeWheneverItsReaderReads) {
    for (const auto make : {make_pipe, make_socket}) {
        const Ends ends = make();
        Runtime runtime;
        Output output(runtime, ends.writer.get());
        std::string sent;
        for (int i = 0; i < 20'000; ++i)
            sent += std::to_string(i) + '\n';
        for (int i = 0; i < 10; ++i)
            output.write(sent);
        EXPECT_GT(output.pending(), 0U);
        std::string got;
        ASSERT_TRUE(run_until(runtime, [&] {
            got += read_all(ends.reader.get());
            return got.size() == 10 * sent.size();
        }));
        EXPECT_EQ(output.pending(), 0U);
        EXPECT_EQ(got.substr(9 * sent.size()), sent);
        EXPECT_TRUE(is_blocking(ends.writer.get()));
    }
}

TEST(Output, NoticesThatItsReaderIsGone) {
    Ends ends = make_pipe();
    ::signal(SIGPIPE, SIG_IGN);
    Runtime runtime;
    Output output(runtime, ends.writer.get());
    output.write(std::string(std::size_t{1} << 20U, 'x'));
    bool told = false;
    output.on_progress([&] { told = output.broken(); });
    ends.reader.reset();
    EXPECT_TRUE(run_until(runtime, [&] { return told; }));
    EXPECT_EQ(output.pending(), 0U);
}

}  // namespace
}  // namespace grapevine::io

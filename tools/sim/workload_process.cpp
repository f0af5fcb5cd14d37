#include "tools/sim/workload_process.hpp"

#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"

namespace grapevine::sim {

namespace {

constexpr std::size_t kWordsMax = 2000;  // Limits the output kept from a failed process.

// Shared with the signal handler, in the child only.
volatile std::sig_atomic_t beats = 0;
volatile std::sig_atomic_t operation = 0;
volatile std::sig_atomic_t silent_ticks = 0;
volatile std::sig_atomic_t beats_seen = 0;
int report_to = -1;

// Runs once per second of CPU time. Must be async-signal-safe.
void on_tick(int) {
    silent_ticks = beats == beats_seen ? silent_ticks + 1 : 0;
    beats_seen = beats;
    if (silent_ticks < kStuckSeconds) return;
    std::array<char, 32> line{'H', ' ', '0', '0', '0', '0', '0', '\n'};
    int number = operation;
    for (std::size_t at = 6; at > 1; --at, number /= 10)
        line[at] = static_cast<char>('0' + number % 10);
    (void)!::write(report_to, line.data(), 8);
    std::_Exit(1);
}

void watch_time() {
    struct sigaction action{};
    action.sa_handler = on_tick;
    (void)::sigaction(SIGVTALRM, &action, nullptr);
    const itimerval second{{1, 0}, {1, 0}};
    (void)::setitimer(ITIMER_VIRTUAL, &second, nullptr);
}

std::string one_line(std::string text) {
    for (char& c : text)
        if (c == '\n') c = ' ';
    return text + "\n";
}

std::string to_lines(const WorkloadReport& report) {
    std::ostringstream out;
    out << "R " << report.operations << ' ' << report.faults << ' ' << report.nodes << ' ' << report.trace_hash << ' '
        << report.simulated.count() << ' ' << report.healed.count() << ' ' << report.hardest.turns << ' '
        << report.hardest.events << ' ' << report.hardest.datagrams << '\n';
    for (const std::string& line : report.done)
        out << "D " << one_line(line);
    for (const std::string& finding : report.findings)
        out << "F " << one_line(finding);
    return out.str();
}

// Fragments the heap, leaving free blocks of all small sizes in a random order. The blocks between them stay allocated
// until the process ends.
void jumble_memory() {
    base::id_hash_salt = 0x9e3779b97f4a7c15ULL;
    constexpr std::size_t kBlocks = 40'000;
    constexpr std::size_t kBlockBytesMax = 640;
    static std::vector<std::unique_ptr<char[]>> blocks;  // Kept until the process exits.
    base::Rng rng(7);
    for (std::size_t i = 0; i < kBlocks; ++i)
        blocks.push_back(std::make_unique<char[]>(16 + rng.index(kBlockBytesMax)));
    std::vector<std::size_t> every_other;
    for (std::size_t i = 0; i < kBlocks; i += 2)
        every_other.push_back(i);
    rng.shuffle(every_other);
    for (const std::size_t i : every_other)
        blocks[i].reset();
}

[[noreturn]] void be_child(const WorkloadOptions& options, Memory memory, int pipe) {
    (void)::prctl(PR_SET_PDEATHSIG, SIGKILL);  // Die with the parent.
    if (memory == Memory::jumbled) jumble_memory();
    report_to = pipe;
    (void)::dup2(pipe, STDERR_FILENO);
    watch_time();
    WorkloadHooks hooks;
    hooks.beat = [](std::size_t doing) {
        beats = (beats + 1) & 0xffffff;
        operation = static_cast<int>(doing);
    };
    const std::string text = to_lines(run_workload(options, hooks));
    for (std::size_t sent = 0; sent < text.size();) {
        const auto taken = ::write(pipe, text.data() + sent, text.size() - sent);
        if (taken <= 0) break;
        sent += static_cast<std::size_t>(taken);
    }
    std::_Exit(0);
}

std::string read_all(int pipe) {
    std::string text;
    std::array<char, 65536> buffer{};
    for (auto got = ::read(pipe, buffer.data(), buffer.size()); got > 0;
         got = ::read(pipe, buffer.data(), buffer.size()))
        text.append(buffer.data(), static_cast<std::size_t>(got));
    return text;
}

WorkloadReport from_lines(const std::string& text, int status) {
    WorkloadReport report;
    std::string words;
    std::istringstream in(text);
    bool is_whole = false;
    for (std::string line; std::getline(in, line);) {
        const std::string rest = line.size() > 2 ? line.substr(2) : "";
        if (line.starts_with("R ")) {
            std::istringstream numbers(rest);
            base::Duration::rep simulated = 0, healed = 0;
            numbers >> report.operations >> report.faults >> report.nodes >> report.trace_hash >> simulated >> healed >>
                report.hardest.turns >> report.hardest.events >> report.hardest.datagrams;
            report.simulated = base::Duration(simulated);
            report.healed = base::Duration(healed);
            is_whole = true;
        } else if (line.starts_with("D ")) {
            report.done.push_back(rest);
        } else if (line.starts_with("F ")) {
            report.findings.push_back(rest);
        } else if (line.starts_with("H ")) {
            report.findings.push_back("a node hangs: operation " +
                                      std::to_string(std::strtoul(rest.c_str(), nullptr, 10)) +
                                      " was the last one started");
            is_whole = true;
        } else if (words.size() < kWordsMax) {
            words += (words.empty() ? "" : " ") + line;
        }
    }
    const std::string how = WIFSIGNALED(status) ? "by signal " + std::to_string(WTERMSIG(status)) : "early";
    if (!is_whole) report.findings.push_back("the process ended " + how + (words.empty() ? "" : ": ") + words);
    return report;
}

}  // namespace

WorkloadReport run_workload_apart(const WorkloadOptions& options, Memory memory) {
    WorkloadReport broken;
    std::array<int, 2> ends{};
    if (::pipe(ends.data()) != 0) {
        broken.findings.emplace_back("cannot create a pipe to the child process");
        return broken;
    }
    const pid_t child = ::fork();
    if (child == 0) {
        ::close(ends[0]);
        be_child(options, memory, ends[1]);
    }
    ::close(ends[1]);
    const std::string text = child > 0 ? read_all(ends[0]) : "cannot fork";
    ::close(ends[0]);
    int status = 0;
    if (child > 0) (void)::waitpid(child, &status, 0);
    return from_lines(text, status);
}

}  // namespace grapevine::sim

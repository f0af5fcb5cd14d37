#include "tools/sim/workload_process.hpp"

#include <array>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "platform/fork/forked_process.hpp"

namespace grapevine::sim {

namespace {

constexpr std::size_t kWordsMax = 2000;  // Limits the output kept from a failed process.

// Shared with the signal handler, in the child only.
volatile std::sig_atomic_t beats = 0;
volatile std::sig_atomic_t operation = 0;
volatile std::sig_atomic_t silent_ticks = 0;
volatile std::sig_atomic_t beats_seen = 0;

// Runs once per second of CPU time. Must be async-signal-safe.
void on_tick(int) {
    silent_ticks = beats == beats_seen ? silent_ticks + 1 : 0;
    beats_seen = beats;
    if (silent_ticks < kStuckSeconds) return;
    std::array<char, 32> line{'H', ' ', '0', '0', '0', '0', '0', '\n'};
    int number = operation;
    for (std::size_t at = 6; at > 1; --at, number /= 10)
        line[at] = static_cast<char>('0' + number % 10);
    io::tell_parent({line.data(), 8});
    std::_Exit(1);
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

void be_child(const WorkloadOptions& options, Memory memory) {
    if (memory == Memory::jumbled) jumble_memory();
    io::on_each_cpu_second(on_tick);
    WorkloadHooks hooks;
    hooks.beat = [](std::size_t doing) {
        beats = (beats + 1) & 0xffffff;
        operation = static_cast<int>(doing);
    };
    io::tell_parent(to_lines(run_workload(options, hooks)));
}

WorkloadReport from_lines(const std::string& text, int signal) {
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
    const std::string how = signal != 0 ? "by signal " + std::to_string(signal) : "early";
    if (!is_whole) report.findings.push_back("the process ended " + how + (words.empty() ? "" : ": ") + words);
    return report;
}

}  // namespace

WorkloadReport run_workload_apart(const WorkloadOptions& options, Memory memory) {
    const auto child = io::ForkedProcess::start([&] { be_child(options, memory); });
    if (!child) return run_workload(options, {});
    std::string text;
    while (const auto more = (*child)->read(std::chrono::hours(1)))
        text += *more;
    return from_lines(text, (*child)->await_end());
}

}  // namespace grapevine::sim

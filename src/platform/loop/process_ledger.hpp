#pragma once

// Counts the process's descriptors, sockets, threads and locked data directories, to detect leaks. The counts must
// match `/proc/self/fd` and `/proc/self/task`.
//
//  1. Descriptors that were open before the first call, such as the standard streams, count as inherited.
//  2. Descriptors are tracked by number, so none is counted twice. io::Fd registers its own, and HeldFd and LibraryFds
//     those that a library opened.
//  3. It is global and thread-safe, because all nodes of a process share the kernel's table of descriptors.

#include <cstdint>
#include <optional>
#include <vector>

#include "telemetry/ledger.hpp"

namespace grapevine::io {

// A descriptor was opened, or is about to be closed. Nothing happens to the descriptor itself. It counts as `what`,
// too.
void note_opened(int fd, std::optional<telemetry::Kind> what = std::nullopt);
void note_closing(int fd);

// A descriptor that a library opens and closes, for as long as this lives.
class HeldFd {
public:
    HeldFd() = default;
    explicit HeldFd(int fd);
    // Empty where somebody has told of it already.
    static HeldFd if_unknown(int fd);
    HeldFd(HeldFd&& other) noexcept;
    HeldFd& operator=(HeldFd&& other) noexcept;
    HeldFd(const HeldFd&) = delete;
    HeldFd& operator=(const HeldFd&) = delete;
    ~HeldFd() { release(); }
    void release();

private:
    int fd_ = -1;
};

// Descriptors that a library opened without saying so: those of the loop (epoll, its timer and its event, the pipe of
// its signals). adopt() takes those that were opened since the construction, and that nobody has told of.
class LibraryFds {
public:
    LibraryFds();
    ~LibraryFds();
    LibraryFds(const LibraryFds&) = delete;
    LibraryFds& operator=(const LibraryFds&) = delete;
    void adopt();

private:
    std::vector<int> before_, held_;
};

// What is no descriptor, for as long as this lives.
class ProcessLedgerEntry {
public:
    explicit ProcessLedgerEntry(telemetry::Kind kind);
    ProcessLedgerEntry(ProcessLedgerEntry&& other) noexcept;
    ProcessLedgerEntry& operator=(ProcessLedgerEntry&& other) noexcept;
    ProcessLedgerEntry(const ProcessLedgerEntry&) = delete;
    ProcessLedgerEntry& operator=(const ProcessLedgerEntry&) = delete;
    ~ProcessLedgerEntry();

private:
    telemetry::LedgerEntry ledger_entry_;
};

// Connections that the program has beside its nodes, at most so many while this lives, each with a descriptor, a
// socket, a watch and a timer: the invariants of its nodes leave room for them (host/telemetry/leak_watch.hpp).
class ConnectionRoom {
public:
    explicit ConnectionRoom(std::uint64_t most);
    ConnectionRoom(ConnectionRoom&& other) noexcept : most_(other.most_) { other.most_ = 0; }
    ConnectionRoom& operator=(const ConnectionRoom&) = delete;
    ~ConnectionRoom();

private:
    std::uint64_t most_;
};

// For pthread_atfork(3), in a process whose nodes run on threads that a child does not have. The child closes their
// sockets and the locks of their data directories, so that it cannot keep these from the parent's next node.
void before_fork();
void after_fork_in_parent();
void after_fork_in_child();

struct ProcessCensus {
    telemetry::Census census;
    std::uint64_t connection_room = 0;
    std::uint64_t inherited_fds = 0;  // Of those alive.
    std::uint64_t inherited_threads = 0;
};
ProcessCensus process_census();

// What the kernel says at this moment; nothing where it does not say.
struct KernelCounts {
    std::uint64_t descriptors = 0, sockets = 0, threads = 0;
    friend bool operator==(const KernelCounts&, const KernelCounts&) = default;
};
std::optional<KernelCounts> kernel_counts();

}  // namespace grapevine::io

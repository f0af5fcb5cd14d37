#pragma once

// Counts the process's descriptors, sockets, threads and locked data directories, to detect leaks. On Linux the
// counts must match `/proc/self/fd` and `/proc/self/task`.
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

// These record that a descriptor was opened or is about to be closed. They do not touch the descriptor. If `what` is
// given, the ledger also counts it as that kind.
void note_opened(int fd, std::optional<telemetry::Kind> what = std::nullopt);
void note_closing(int fd);

// Keeps a library-owned descriptor in the ledger while this object lives.
class HeldFd {
public:
    HeldFd() = default;
    explicit HeldFd(int fd);
    // Returns an empty HeldFd if the descriptor is already registered.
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

// Registers the descriptors that the loop's library opens internally (epoll, timerfd, eventfd, the signal pipe).
// adopt() takes the unregistered ones that were opened since construction.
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

// Counts a resource other than a descriptor while this object lives.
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

// While this object lives, it raises the nodes' leak limits (host/telemetry/leak_watch.hpp) to allow for `most`
// connections that the program itself holds, each with a descriptor, a socket, a watch and a timer.
class ConnectionRoom {
public:
    explicit ConnectionRoom(std::uint64_t most);
    ConnectionRoom(ConnectionRoom&& other) noexcept : most_(other.most_) { other.most_ = 0; }
    ConnectionRoom& operator=(const ConnectionRoom&) = delete;
    ~ConnectionRoom();

private:
    std::uint64_t most_;
};

// Handlers for pthread_atfork(3), for a process whose nodes run on threads that a child does not inherit. The child
// closes their sockets and data directory locks, so that it cannot block a node that the parent starts later.
void before_fork();
void after_fork_in_parent();
void after_fork_in_child();

struct ProcessCensus {
    telemetry::Census census;
    std::uint64_t connection_room = 0;
    std::uint64_t inherited_fds = 0;  // Only those still open.
    std::uint64_t inherited_threads = 0;
};
ProcessCensus process_census();

// The kernel's current counts. kernel_counts() returns nullopt if they are unavailable.
struct KernelCounts {
    std::uint64_t descriptors = 0, sockets = 0, threads = 0;
    friend bool operator==(const KernelCounts&, const KernelCounts&) = default;
};
std::optional<KernelCounts> kernel_counts();

}  // namespace grapevine::io

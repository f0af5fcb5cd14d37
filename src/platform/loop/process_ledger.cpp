#include "platform/loop/process_ledger.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

#include "platform/files/fd.hpp"
#include "platform/loop/clock.hpp"
#include "platform/process/kernel_tables.hpp"

namespace grapevine::io {

namespace {

using telemetry::Kind;
using telemetry::LedgerEntry;

enum class Socket : std::uint8_t { no, maybe };

struct OpenDescriptor {
    LedgerEntry ledger_entry;
    LedgerEntry socket;
    LedgerEntry what;
    bool inherited = false;
    bool is_exclusive = false;  // A socket or a lock, which a forked child must close.
};

class Table {
public:
    Table() {
        ledger_.set_now(read_clock());
        for (const int fd : open_descriptors().value_or(std::vector<int>()))
            enter(fd, Socket::maybe, true);
        for (std::size_t i = count_threads().value_or(1); i > 0; --i)
            threads_.emplace_back(ledger_, Kind::thread);
    }

    void enter(int fd, Socket kind, bool inherited, std::optional<Kind> what = std::nullopt) {
        OpenDescriptor fresh{LedgerEntry(ledger_, Kind::descriptor), {}, {}, inherited};
        if (what) fresh.what = LedgerEntry(ledger_, *what);
        const bool socket = kind == Socket::maybe && (inherited ? is_socket_descriptor(fd) : is_socket(fd));
        if (socket) fresh.socket = LedgerEntry(ledger_, Kind::socket);
        fresh.is_exclusive = !inherited && (socket || what == Kind::data_dir);
        erase(fd);
        fds_.emplace(fd, std::move(fresh));
        inherited_fds_ += inherited ? 1 : 0;
    }
    void erase(int fd) {
        if (const auto gone = fds_.extract(fd); gone && gone.mapped().inherited) --inherited_fds_;
    }
    void close_exclusive() {
        std::erase_if(fds_, [](const auto& entry) {
            if (entry.second.is_exclusive) close_descriptor(entry.first);
            return entry.second.is_exclusive;
        });
    }
    [[nodiscard]] bool knows(int fd) const { return fds_.contains(fd); }

    [[nodiscard]] ProcessCensus census() const {
        ProcessCensus out;
        telemetry::add(out.census, ledger_);
        out.connection_room = connection_room_;
        out.inherited_threads = threads_.size();
        out.inherited_fds = inherited_fds_;
        return out;
    }

    std::mutex mutex_;
    telemetry::Ledger ledger_;
    std::uint64_t connection_room_ = 0;

private:
    std::map<int, OpenDescriptor> fds_;
    std::uint64_t inherited_fds_ = 0;  // A running count, because every node in the process queries it.
    std::vector<LedgerEntry> threads_;
};

// Never destroyed: descriptors are closed until the very end of the process.
Table& table() {
    static Table& instance = *new Table;
    return instance;
}

template <typename Action>
auto locked(Action action) {
    Table& all = table();
    const std::lock_guard lock(all.mutex_);
    all.ledger_.set_now(read_clock());
    return action(all);
}

}  // namespace

void note_opened(int fd, std::optional<Kind> what) {
    if (fd >= 0) locked([fd, what](Table& all) { all.enter(fd, Socket::maybe, false, what); });
}

void note_closing(int fd) {
    if (fd >= 0) locked([fd](Table& all) { all.erase(fd); });
}

HeldFd::HeldFd(int fd) : fd_(fd) {
    note_opened(fd);
}

HeldFd HeldFd::if_unknown(int fd) {
    return fd < 0 || locked([fd](const Table& all) { return all.knows(fd); }) ? HeldFd() : HeldFd(fd);
}

HeldFd::HeldFd(HeldFd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}

HeldFd& HeldFd::operator=(HeldFd&& other) noexcept {
    if (this != &other) {
        release();
        fd_ = std::exchange(other.fd_, -1);
    }
    return *this;
}

void HeldFd::release() {
    note_closing(std::exchange(fd_, -1));
}

LibraryFds::LibraryFds() {
    table();  // Create the table first: descriptors open at its creation count as inherited.
    before_ = open_descriptors().value_or(std::vector<int>());
    std::ranges::sort(before_);
}

// Adopted descriptors are not inspected again, because another thread may own one and close it at any moment.
void LibraryFds::adopt() {
    for (const int fd : open_descriptors().value_or(std::vector<int>())) {
        if (std::ranges::binary_search(before_, fd) || !is_loop_descriptor(fd)) continue;
        locked([&](Table& all) {
            if (!all.knows(fd)) all.enter(held_.emplace_back(fd), Socket::no, false);
        });
    }
    before_ = {};
}

LibraryFds::~LibraryFds() {
    for (const int fd : held_)
        note_closing(fd);
}

ProcessLedgerEntry::ProcessLedgerEntry(Kind kind) {
    locked([&](Table& all) { ledger_entry_ = LedgerEntry(all.ledger_, kind); });
}

ProcessLedgerEntry::ProcessLedgerEntry(ProcessLedgerEntry&& other) noexcept {
    locked([&](Table&) { ledger_entry_ = std::move(other.ledger_entry_); });
}

ProcessLedgerEntry& ProcessLedgerEntry::operator=(ProcessLedgerEntry&& other) noexcept {
    locked([&](Table&) { ledger_entry_ = std::move(other.ledger_entry_); });
    return *this;
}

ProcessLedgerEntry::~ProcessLedgerEntry() {
    locked([&](Table&) { ledger_entry_ = LedgerEntry(); });
}

ConnectionRoom::ConnectionRoom(std::uint64_t most) : most_(most) {
    locked([most](Table& all) { all.connection_room_ += most; });
}

ConnectionRoom::~ConnectionRoom() {
    locked([this](Table& all) { all.connection_room_ -= most_; });
}

void before_fork() {
    table().mutex_.lock();
}

void after_fork_in_parent() {
    table().mutex_.unlock();
}

void after_fork_in_child() {
    table().close_exclusive();
    table().mutex_.unlock();
}

ProcessCensus process_census() {
    return locked([](const Table& all) { return all.census(); });
}

std::optional<KernelCounts> kernel_counts() {
    const auto fds = open_descriptors();
    const auto threads = count_threads();
    if (!fds || !threads) return std::nullopt;
    return KernelCounts{fds->size(), static_cast<std::uint64_t>(std::ranges::count_if(*fds, is_socket_descriptor)),
                        *threads};
}

}  // namespace grapevine::io

#include "platform/loop/process_ledger.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

using telemetry::Kind;
using telemetry::LedgerEntry;

bool is_socket(int fd) {
    struct stat info{};
    return ::fstat(fd, &info) == 0 && S_ISSOCK(info.st_mode);
}

enum class Socket : std::uint8_t { no, maybe };

// Returns the numeric entries of a /proc directory, excluding the descriptor that is used to read it.
std::optional<std::vector<int>> numbers_in(const char* path) {
    DIR* dir = ::opendir(path);
    if (dir == nullptr) return std::nullopt;
    std::vector<int> numbers;
    while (const dirent* entry = ::readdir(dir)) {
        const std::string_view name = entry->d_name;
        int number = -1;
        const auto parsed = std::from_chars(name.data(), name.data() + name.size(), number);
        if (parsed.ec == std::errc() && number != ::dirfd(dir)) numbers.push_back(number);
    }
    ::closedir(dir);
    return numbers;
}

std::vector<int> open_fds() {
    return numbers_in("/proc/self/fd").value_or(std::vector<int>{});
}

std::size_t threads() {
    const auto tasks = numbers_in("/proc/self/task");
    return tasks ? tasks->size() : 1;
}

// Whether the descriptor is of a kind that Asio opens internally.
bool is_loop_fd(int fd) {
    const std::string path = "/proc/self/fd/" + std::to_string(fd);
    std::array<char, 64> text{};
    const ssize_t length = ::readlink(path.c_str(), text.data(), text.size());
    const std::string_view target(text.data(), length > 0 ? static_cast<std::size_t>(length) : 0);
    return target == "anon_inode:[eventpoll]" || target == "anon_inode:[timerfd]" || target == "anon_inode:[eventfd]" ||
           target.starts_with("pipe:[");
}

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
        for (const int fd : open_fds())
            enter(fd, Socket::maybe, true);
        for (std::size_t i = 0; i < threads(); ++i)
            threads_.emplace_back(ledger_, Kind::thread);
    }

    void enter(int fd, Socket kind, bool inherited, std::optional<Kind> what = std::nullopt) {
        OpenDescriptor fresh{LedgerEntry(ledger_, Kind::descriptor), {}, {}, inherited};
        if (what) fresh.what = LedgerEntry(ledger_, *what);
        const bool socket = kind == Socket::maybe && is_socket(fd);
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
        std::erase_if(fds_, [](const auto& entry) { return entry.second.is_exclusive && ::close(entry.first) == 0; });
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
    before_ = open_fds();
    std::ranges::sort(before_);
}

// Adopted descriptors are not inspected again, because another thread may own one and close it at any moment.
void LibraryFds::adopt() {
    for (const int fd : open_fds()) {
        if (std::ranges::binary_search(before_, fd) || !is_loop_fd(fd)) continue;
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
    const auto fds = numbers_in("/proc/self/fd");
    const auto tasks = numbers_in("/proc/self/task");
    if (!fds || !tasks) return std::nullopt;
    return KernelCounts{fds->size(), static_cast<std::uint64_t>(std::count_if(fds->begin(), fds->end(), is_socket)),
                        tasks->size()};
}

}  // namespace grapevine::io

#include "platform/net/control_socket.hpp"

#include <array>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

#include "base/encoding.hpp"
#include "platform/files/access_windows.hpp"
#include "platform/files/files.hpp"
#include "platform/loop/clock.hpp"
#include "platform/loop/readiness.hpp"
#include "platform/net/bridge_windows.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPipePrefix = R"(\\.\pipe\grapevine-)";
constexpr DWORD kPipeBufferBytes = 64U * 1024U;
// A listener offers one instance of its pipe at a time, and the next one at once if it runs.
constexpr std::chrono::milliseconds kInstanceWait{500};

Handle new_instance(const std::wstring& name, FileMode mode, DWORD flags) {
    AccessList access(mode, Secured::pipe);
    const HANDLE pipe =
        ::CreateNamedPipeW(name.c_str(), PIPE_ACCESS_DUPLEX | FILE_FLAG_OVERLAPPED | flags,
                           PIPE_TYPE_MESSAGE | PIPE_READMODE_MESSAGE | PIPE_REJECT_REMOTE_CLIENTS,
                           PIPE_UNLIMITED_INSTANCES, kPipeBufferBytes, kPipeBufferBytes, 0, access.attributes());
    errno = last_errno();
    return own_handle(pipe);
}

std::string user_of_client(HANDLE pipe) {
    ULONG pid = 0;
    if (!::GetNamedPipeClientProcessId(pipe, &pid)) return {};
    return user_of_process(Handle(::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, FALSE, pid)).get());
}

base::Result<LocalClient> client_of(Handle pipe) {
    std::string user = user_of_client(pipe.get());
    auto socket = bridge_pipe(std::move(pipe));
    if (!socket) return tl::unexpected(socket.error());
    return LocalClient{std::move(*socket), std::move(user), true};  // Nobody else can change the pipe's list.
}

// A thread waits for clients, and keeps up to `backlog` of them for the loop. It also bridges their pipes, which takes
// a TCP connection and two threads for each: too long for a loop that accepts many clients at once.
class PipeListener final : public ControlListener {
public:
    PipeListener(const fs::path& file, std::wstring name, Handle first, ReadyFlag flag, int backlog, FileMode mode)
        : ControlListener(file),
          name_(std::move(name)),
          backlog_(static_cast<std::size_t>(backlog)),
          mode_(mode),
          flag_(std::move(flag)),
          thread_(&PipeListener::listen, this, std::move(first)) {}

    ~PipeListener() override {
        ::SetEvent(closing_.get());
        thread_.join();
    }

    [[nodiscard]] int fd() const override { return flag_.fd(); }

    base::Result<LocalClient> accept() override {
        const std::lock_guard lock(mutex_);
        if (waiting_.empty()) return LocalClient{};
        auto client = std::move(waiting_.front());
        waiting_.pop_front();
        flag_.set(!waiting_.empty());
        return client;
    }

private:
    // Returns false if the listener is closing. A client that has gone already is found out when it is read.
    bool await_client(HANDLE pipe) const {
        const Handle event(::CreateEventW(nullptr, TRUE, FALSE, nullptr));
        OVERLAPPED operation{};
        operation.hEvent = event.get();
        if (::ConnectNamedPipe(pipe, &operation) || ::GetLastError() != ERROR_IO_PENDING) return !is_closing(0);
        const std::array events{closing_.get(), event.get()};
        if (::WaitForMultipleObjects(2, events.data(), FALSE, INFINITE) == 1) return true;
        DWORD ignored = 0;
        ::CancelIoEx(pipe, &operation);
        ::GetOverlappedResult(pipe, &operation, &ignored, TRUE);
        return false;
    }

    [[nodiscard]] bool is_closing(DWORD within_ms) const {
        return ::WaitForSingleObject(closing_.get(), within_ms) == 0;
    }

    [[nodiscard]] bool has_room() {
        const std::lock_guard lock(mutex_);
        return waiting_.size() < backlog_;
    }

    // The next instance is made before the last one can be closed, so that nobody else can take the name.
    void listen(Handle pipe) {
        while (await_client(pipe.get())) {
            Handle next;
            while (!has_room() || !(next = new_instance(name_, mode_, 0)))
                if (is_closing(100)) return;
            auto client = client_of(std::exchange(pipe, std::move(next)));
            const std::lock_guard lock(mutex_);
            waiting_.push_back(std::move(client));
            flag_.set(true);
        }
    }

    const std::wstring name_;
    const std::size_t backlog_;
    const FileMode mode_;
    const Handle closing_{::CreateEventW(nullptr, TRUE, FALSE, nullptr)};
    std::mutex mutex_;
    std::deque<base::Result<LocalClient>> waiting_;
    ReadyFlag flag_;
    std::thread thread_;
};

// The server may learn who we are, but cannot act as us.
Handle open_pipe(const std::wstring& name) {
    for (const base::TimePoint until = read_clock() + kInstanceWait;;) {
        Handle pipe = own_handle(::CreateFileW(
            name.c_str(), GENERIC_READ | FILE_WRITE_DATA | FILE_WRITE_ATTRIBUTES, 0, nullptr, OPEN_EXISTING,
            FILE_FLAG_OVERLAPPED | SECURITY_SQOS_PRESENT | SECURITY_IDENTIFICATION, nullptr));
        const bool is_busy = !pipe && ::GetLastError() == ERROR_PIPE_BUSY;
        errno = is_busy ? EAGAIN : last_errno();
        if (!is_busy || read_clock() >= until) return pipe;
        ::WaitNamedPipeW(name.c_str(), 50);
    }
}

}  // namespace

base::Result<std::unique_ptr<ControlListener>> ControlListener::open(const fs::path& file, int backlog, FileMode mode) {
    std::array<std::uint8_t, 16> random{};
    fill_random(random.data(), random.size());
    const std::string name = std::string(kPipePrefix) + base::hex_encode(random);
    Handle first = new_instance(to_utf16(name), mode, FILE_FLAG_FIRST_PIPE_INSTANCE);
    if (!first) return tl::unexpected(system_error(file_subject("control socket", file), "cannot be opened", errno));
    auto flag = ReadyFlag::create();
    if (!flag) return tl::unexpected(flag.error());
    if (const auto written = write_file_atomically("control socket", file, name, mode & 0640U, Durability::process);
        !written)
        return tl::unexpected(written.error());
    return std::make_unique<PipeListener>(file, to_utf16(name), std::move(first), std::move(*flag), backlog, mode);
}

// After a crash, another user could create a pipe with the name in the file. Its owner would not be the file's.
Fd connect_local(const fs::path& file) {
    const Fd record = open_file(file, FileUse::read);
    if (!record.valid()) return {};
    std::array<char, 128> text{};
    const std::string_view name(text.data(), read_at(record, 0, text).bytes);
    errno = ECONNREFUSED;
    Handle pipe = name.starts_with(kPipePrefix) && name.find_first_of("\\/.", kPipePrefix.size()) == name.npos
                      ? open_pipe(to_utf16(name))
                      : nullptr;
    if (!pipe) return {};
    const Access access = access_to(pipe.get());
    const bool is_genuine = access.has_trusted_owner || access.owner == access_to(handle_of(record.get())).owner;
    DWORD mode = PIPE_READMODE_MESSAGE;
    const bool is_usable = is_genuine && ::SetNamedPipeHandleState(pipe.get(), &mode, nullptr, nullptr);
    Fd socket = is_usable ? bridge_pipe(std::move(pipe)).value_or(Fd()) : Fd();
    errno = is_usable ? ENOBUFS : ECONNREFUSED;
    return socket;
}

}  // namespace grapevine::io

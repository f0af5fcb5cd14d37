#include "platform/net/bridge_windows.hpp"

#include <array>
#include <atomic>
#include <bitset>
#include <mutex>

#include "platform/log/standard_output_windows.hpp"
#include "platform/loop/clock.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/net/tcp.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::io {

namespace {

constexpr DWORD kPieceBytes = 32U * 1024U;
using Piece = std::array<char, kPieceBytes>;

// The threads' end of a socket pair. It blocks, and the ledger does not count it.
class InnerSocket {
public:
    explicit InnerSocket(Fd socket) : fd_(socket.release()) { make_blocking(fd_); }
    InnerSocket(InnerSocket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    ~InnerSocket() {
        if (fd_ >= 0) ::closesocket(fd_);
    }
    [[nodiscard]] int get() const { return fd_; }
    [[nodiscard]] bool send(std::string_view data) const { return write_fully(fd_, data) == 0; }
    // Zero at the end, and negative after a reset. It does not wait in recv(): if a process is killed there, Wine's
    // server keeps the socket, and polls it for ever.
    [[nodiscard]] int receive(Piece& piece) const {
        wait_for({fd_});
        return ::recv(fd_, piece.data(), kPieceBytes, 0);
    }

private:
    int fd_;
};

// A line that begins with Ctrl-Z ends the input, as it does for other programs. Ctrl-C interrupts a read.
void copy_console(HANDLE console, const InnerSocket& to) {
    std::array<wchar_t, 4096> text{};
    DWORD held = 0, got = 0, mode = 0;
    while (::ReadConsoleW(console, &text[held], static_cast<DWORD>(text.size()) - held, &got, nullptr)) {
        if (got == 0 && ::GetLastError() != ERROR_OPERATION_ABORTED) return;
        const bool is_line = ::GetConsoleMode(console, &mode) && (mode & ENABLE_LINE_INPUT) != 0;
        if (is_line && got > 0 && text[0] == L'\x1a') return;
        got += held;
        held = got > 0 && IS_HIGH_SURROGATE(text[got - 1]) ? 1 : 0;
        std::string utf8 = to_utf8({text.data(), got - held});
        if (held != 0) text[0] = text[got - 1];
        if (is_line) std::erase(utf8, '\r');
        if (!to.send(utf8)) return;
    }
}

// Only there, zero bytes are not the end.
bool is_open_pipe(HANDLE handle) {
    return ::PeekNamedPipe(handle, nullptr, 0, nullptr, nullptr, nullptr) != 0;
}

void copy_from(const Handle& from, const InnerSocket& to) {
    DWORD got = 0;
    if (::GetConsoleMode(from.get(), &got)) return copy_console(from.get(), to);
    Piece piece;
    while (::ReadFile(from.get(), piece.data(), kPieceBytes, &got, nullptr))
        if ((got == 0 && !is_open_pipe(from.get())) || !to.send({piece.data(), got})) return;
    const DWORD error = ::GetLastError();
    if (from && error != ERROR_BROKEN_PIPE && error != ERROR_HANDLE_EOF)
        set_option(to.get(), SOL_SOCKET, SO_LINGER, linger{1, 0});
}

void copy_to(const Handle& to, const InnerSocket& from) {
    Piece piece;
    for (int got = from.receive(piece); got > 0; got = from.receive(piece))
        if (write_handle(to.get(), {piece.data(), static_cast<std::size_t>(got)}) != 0) return;
}

base::Result<Bridge> bridge(Handle handle, void (*copy)(const Handle&, const InnerSocket&)) {
    auto ends = socket_pair();
    if (!ends) return tl::unexpected(ends.error());
    return Bridge{std::move(ends->first), std::jthread(copy, std::move(handle), InnerSocket(std::move(ends->second)))};
}

// The pipes whose other end has closed, by the port of their inner socket.
class ClosedPipes {
public:
    void note(std::uint16_t port, bool is_closed) {
        const std::lock_guard lock(mutex_);
        ports_[port] = is_closed;
    }
    bool has(std::uint16_t port) {
        const std::lock_guard lock(mutex_);
        return ports_[port];
    }

private:
    std::mutex mutex_;
    std::bitset<65536> ports_;
};

ClosedPipes& closed_pipes() {
    static ClosedPipes& all = *new ClosedPipes;
    return all;
}

std::atomic<int> pipes_sending{0};

// The last answer of a process may still be on its way from a socket into a pipe.
void finish_pipes() {
    const base::TimePoint until = read_clock() + std::chrono::milliseconds(200);
    while (pipes_sending > 0 && read_clock() < until)
        ::Sleep(1);
}

class PipeBridge {
public:
    PipeBridge(Handle pipe, Fd socket)
        : pipe_(std::move(pipe)),
          port_(local_addr(socket).value_or(base::SocketAddr()).port),
          socket_(std::move(socket)) {}
    ~PipeBridge() { closed_pipes().note(port_, false); }

    void run() {
        std::thread inward([this] { copy_inward(); });
        const bool is_reset = !copy_outward();
        --pipes_sending;
        if (is_reset || --open_directions_ == 0) ::SetEvent(abandoned_.get());
        inward.join();
    }

private:
    // Waits for an operation that has been started. Returns its error, or 0.
    DWORD complete(BOOL is_done, OVERLAPPED& operation, DWORD& bytes) const {
        if (!is_done && ::GetLastError() != ERROR_IO_PENDING && ::GetLastError() != ERROR_MORE_DATA)
            return ::GetLastError();
        const std::array events{operation.hEvent, abandoned_.get()};
        if (!HasOverlappedIoCompleted(&operation) && ::WaitForMultipleObjects(2, events.data(), FALSE, INFINITE) != 0)
            ::CancelIoEx(pipe_.get(), &operation);
        const bool is_good = ::GetOverlappedResult(pipe_.get(), &operation, &bytes, TRUE);
        return is_good || ::GetLastError() == ERROR_MORE_DATA ? 0 : ::GetLastError();
    }

    // After the end of the data it goes on reading, to notice that the pipe closes while the other direction is open.
    void copy_inward() {
        const Handle event = new_event();
        Piece piece;
        for (DWORD got = 0;;) {
            OVERLAPPED operation{};
            operation.hEvent = event.get();
            if (complete(::ReadFile(pipe_.get(), piece.data(), kPieceBytes, nullptr, &operation), operation, got) != 0)
                break;
            if (got == 0) finish_sending(socket_.get());
            if (got == 0 && --open_directions_ == 0) return;
            if (got > 0 && !socket_.send({piece.data(), got})) return static_cast<void>(::SetEvent(abandoned_.get()));
        }
        closed_pipes().note(port_, true);
        finish_sending(socket_.get());
    }

    // Returns false if the socket was reset.
    bool copy_outward() const {
        const Handle event = new_event();
        Piece piece;
        for (int got = 1; got > 0;) {
            got = socket_.receive(piece);
            if (got < 0) return false;
            OVERLAPPED operation{};
            operation.hEvent = event.get();
            DWORD put = 0;
            const BOOL is_done = ::WriteFile(pipe_.get(), piece.data(), static_cast<DWORD>(got), nullptr, &operation);
            if (complete(is_done, operation, put) != 0 && got > 0) return linger_for_reader();
        }
        return true;
    }

    // Closing the socket now would reset it, and so destroy a last answer that has not been read yet.
    bool linger_for_reader() const {
        const base::TimePoint until = read_clock() + std::chrono::seconds(1);
        Piece piece;
        while (read_clock() < until && wait_for({socket_.get()}, std::chrono::seconds(1)) &&
               socket_.receive(piece) > 0) {
        }
        return false;
    }

    static Handle new_event() { return Handle(::CreateEventW(nullptr, TRUE, FALSE, nullptr)); }

    const Handle pipe_;
    const std::uint16_t port_;
    const InnerSocket socket_;
    const Handle abandoned_ = new_event();
    std::atomic<int> open_directions_{2};
};

int bridge_standard_input() {
    HANDLE copy = nullptr;  // It stays null for a process without input, which then reads as empty.
    ::DuplicateHandle(::GetCurrentProcess(), handle_of(kStdin), ::GetCurrentProcess(), &copy, 0, FALSE,
                      DUPLICATE_SAME_ACCESS);
    auto input = bridge_from(Handle(copy));
    if (!input) return kStdin;
    input->copier.detach();
    return input->socket.release();
}

}  // namespace

base::Result<Bridge> bridge_from(Handle from) {
    return bridge(std::move(from), copy_from);
}

base::Result<Bridge> bridge_to(Handle to) {
    return bridge(std::move(to), copy_to);
}

base::Result<Fd> bridge_pipe(Handle pipe) {
    [[maybe_unused]] static const bool finishes = (at_exit(finish_pipes), true);
    auto ends = socket_pair();
    if (!ends) return tl::unexpected(ends.error());
    ++pipes_sending;
    std::thread(&PipeBridge::run, std::make_unique<PipeBridge>(std::move(pipe), std::move(ends->second))).detach();
    return std::move(ends->first);
}

bool has_closed_pipe(int socket) {
    NativeAddr peer = NativeAddr::room();
    const auto addr = ::getpeername(socket, peer.get(), &peer.length) == 0 ? from_native(*peer.get()) : std::nullopt;
    return addr && addr->is_loopback() && closed_pipes().has(addr->port);
}

int socket_for(int fd) {
    if (fd != kStdin) return fd;
    static const int input = bridge_standard_input();
    return input;
}

}  // namespace grapevine::io

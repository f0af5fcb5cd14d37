#include "platform/log/stream_writer.hpp"

#include <fcntl.h>
#include <io.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "platform/files/file_calls.hpp"
#include "platform/log/standard_output_windows.hpp"
#include "platform/loop/end_guard.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::io {

namespace {

// The length of `text` without a last character that is incomplete.
std::size_t whole_characters(std::string_view text) {
    for (std::size_t back = 1; back <= std::min<std::size_t>(3, text.size()); ++back) {
        const auto byte = static_cast<unsigned char>(text[text.size() - back]);
        if (byte < 0x80) break;
        if (byte >= 0xc0) return back < (byte >= 0xf0 ? 4U : byte >= 0xe0 ? 3U : 2U) ? text.size() - back : text.size();
    }
    return text.size();
}

class StandardStream {
public:
    static constexpr std::size_t kQueueMax = 256U * 1024U;

    // Never destroyed, because its thread may be blocked in a write until the process ends.
    static StandardStream& of(int fd) {
        static const std::array streams{new StandardStream(kStdout), new StandardStream(kStderr)};
        return *streams[fd == kStdout ? 0 : 1];
    }

    Transfer offer(std::string_view data) {
        const std::lock_guard lock(mutex_);
        if (::GetFileType(handle_of(fd_)) == FILE_TYPE_DISK && is_idle()) {
            const int error = write_now(data);
            return {error == 0 ? data.size() : 0, false, error};
        }
        if (error_ != 0) return {.error = error_};
        if (!std::exchange(has_thread_, true)) {
            std::thread([this] { work(); }).detach();
            at_exit(fd_ == kStdout ? +[] { of(kStdout).finish(); } : +[] { of(kStderr).finish(); });
        }
        data = data.substr(0, kQueueMax - queue_.size());
        queue_ += data;
        changed_.notify_all();
        return {data.size()};
    }

    int write(std::string_view data) {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return is_idle(); });
        return error_ != 0 ? error_ : write_unlocked(lock, data);
    }

    void wait_for_room(base::Duration limit) {
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, limit, [this] { return queue_.size() < kQueueMax; });
    }

    void send_to(const std::filesystem::path& file) {
        log_ = file;
        const Fd old = std::exchange(log_file_, open_file(file, FileUse::append));
        ::SetStdHandle(STD_ERROR_HANDLE, handle_of(log_file_.get()));
    }

private:
    explicit StandardStream(int fd) : fd_(fd) {}

    [[nodiscard]] bool is_idle() const { return queue_.empty() && !is_writing_; }

    int write_now(std::string_view data) {
        if (!log_.empty() && file_size(log_file_) > kServiceLogBytesMax &&
            rename_file(log_, std::filesystem::path(log_) += ".1") == 0)
            send_to(log_);
        if (!is_terminal(fd_)) return write_handle(handle_of(fd_), data);
        incomplete_ += data;
        const std::size_t whole = whole_characters(incomplete_);
        const int error = write_handle(handle_of(fd_), std::string_view(incomplete_).substr(0, whole));
        incomplete_.erase(0, whole);
        return error;
    }

    int write_unlocked(std::unique_lock<std::mutex>& lock, std::string_view data) {
        is_writing_ = true;
        lock.unlock();
        const int error = write_now(data);
        lock.lock();
        is_writing_ = false;
        ++writes_;
        changed_.notify_all();
        return error;
    }

    void work() {
        constexpr std::size_t kPiece = 16U * 1024U;
        std::unique_lock lock(mutex_);
        for (;;) {
            changed_.wait(lock, [this] { return !queue_.empty() && !is_writing_; });
            const std::string piece = queue_.substr(0, kPiece);
            queue_.erase(0, kPiece);
            error_ = write_unlocked(lock, piece);
            if (error_ != 0) queue_.clear();
        }
    }

    // What was queued counts as written, so wait for a slow reader of the output. The log may be lost.
    void finish() {
        std::unique_lock lock(mutex_);
        for (std::uint64_t seen = writes_; !is_idle(); seen = writes_) {
            const bool has_moved = changed_.wait_for(lock, std::chrono::seconds(1), [&] { return writes_ != seen; });
            if (!has_moved && (fd_ == kStderr || end_was_asked())) return;
        }
    }

    const int fd_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::string queue_, incomplete_;
    bool has_thread_ = false, is_writing_ = false;
    std::uint64_t writes_ = 0;
    int error_ = 0;  // Of the thread's last write.
    std::filesystem::path log_;
    Fd log_file_;
};

bool is_standard_output(int fd) {
    return fd == kStdout || fd == kStderr;
}

}  // namespace

int write_handle(HANDLE handle, std::string_view data) {
    DWORD mode = 0, put = 0;
    if (::GetConsoleMode(handle, &mode)) {
        const std::wstring text = to_utf16(data);
        for (std::size_t done = 0; done < text.size(); done += put)
            if (!::WriteConsoleW(handle, &text[done], static_cast<DWORD>(text.size() - done), &put, nullptr))
                return last_errno();
        return 0;
    }
    for (; !data.empty(); data.remove_prefix(put))
        if (!::WriteFile(handle, data.data(), static_cast<DWORD>(std::min<std::size_t>(data.size(), 1U << 30U)), &put,
                         nullptr))
            return last_errno();
    return 0;
}

int write_standard_stream(int fd, std::string_view data) {
    return StandardStream::of(fd).write(data);
}

void send_errors_to(const std::filesystem::path& file) {
    StandardStream::of(kStderr).send_to(file);
}

void occupy_standard_streams() {
    _fmode = _O_BINARY;  // Files that are opened later are binary, too.
    for (const int fd : {kStdin, kStdout, kStderr}) {
        if (!is_terminal(fd)) ::_setmode(fd, _O_BINARY);  // For what is written through the C runtime.
        if (DWORD mode = 0; fd != kStdin && ::GetConsoleMode(handle_of(fd), &mode))
            ::SetConsoleMode(handle_of(fd), mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
    }
}

std::size_t StreamWriter::write(std::string_view data) {
    const Transfer put = data.empty()              ? Transfer()
                         : is_standard_output(fd_) ? StandardStream::of(fd_).offer(data)
                         : is_socket(fd_)          ? send_some(fd_, base::as_bytes(data))
                                                   : write_some(fd_, data);
    error_ = put.error;
    return put.bytes;
}

Fd StreamWriter::watch_room() const {
    return {};
}

void StreamWriter::wait(base::Duration limit) const {
    if (is_standard_output(fd_)) return StandardStream::of(fd_).wait_for_room(limit);
    wait_for({.fd = fd_, .to_read = false, .to_write = true}, std::chrono::ceil<std::chrono::milliseconds>(limit));
}

Fd open_input_again(int) {
    return {};
}

}  // namespace grapevine::io

#include "platform/files/file_calls.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

#include "platform/files/access_windows.hpp"
#include "platform/files/full_disk.hpp"
#include "platform/files/list_folder.hpp"
#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

// With the prefix \\?\, a path may have more than 260 characters.
std::wstring long_name(const fs::path& path) {
    std::wstring name(::GetFullPathNameW(path.c_str(), 0, nullptr, nullptr), L'\0');
    name.resize(::GetFullPathNameW(path.c_str(), static_cast<DWORD>(name.size()), name.data(), nullptr));
    if (name.empty()) return path.native();
    if (name.starts_with(L"\\\\?\\") || name.starts_with(L"\\\\.\\")) return name;
    return name.starts_with(L"\\\\") ? L"\\\\?\\UNC" + name.substr(1) : L"\\\\?\\" + name;
}

// A file that is being deleted, but is still open, also denies access.
bool is_held(DWORD error) {
    constexpr LONG kDeletePending = static_cast<LONG>(0xC0000056);
    static const auto last_status = find_function<LONG()>(L"ntdll.dll", "RtlGetLastNtStatus");
    return error == ERROR_SHARING_VIOLATION || error == ERROR_LOCK_VIOLATION || error == ERROR_DELETE_PENDING ||
           (error == ERROR_ACCESS_DENIED && last_status != nullptr && last_status() == kDeletePending);
}

// Repeats `attempt` while it fails with an error that `may_pass`. Returns the last error of Windows, or 0.
template <typename Attempt>
DWORD patiently(bool (*may_pass)(DWORD), Attempt attempt) {
    const base::TimePoint until = read_clock() + kHeldFileWait;
    for (DWORD pause_ms = 1; !attempt(); pause_ms = std::min<DWORD>(2 * pause_ms, 100)) {
        const DWORD error = ::GetLastError();
        if (!may_pass(error) || read_clock() >= until) return error;
        ::Sleep(pause_ms);
    }
    return 0;
}

OVERLAPPED position(std::uint64_t offset) {
    OVERLAPPED at{};
    at.Offset = static_cast<DWORD>(offset);
    at.OffsetHigh = static_cast<DWORD>(offset >> 32U);
    return at;
}

DWORD piece_of(std::size_t bytes) {
    return static_cast<DWORD>(std::min<std::size_t>(bytes, 1U << 30U));
}

FileId id_of(HANDLE file) {
    BY_HANDLE_FILE_INFORMATION info{};
    FILE_BASIC_INFO times{};
    if (!::GetFileInformationByHandle(file, &info)) return {};
    ::GetFileInformationByHandleEx(file, FileBasicInfo, &times, sizeof times);
    constexpr std::int64_t k1601To1970 = 116'444'736'000'000'000;  // In units of 100 ns.
    return {info.dwVolumeSerialNumber, std::uint64_t{info.nFileIndexHigh} << 32U | info.nFileIndexLow,
            (std::max<std::int64_t>(times.ChangeTime.QuadPart, k1601To1970) - k1601To1970) * 100};
}

Fd open_standard_input() {
    HANDLE copy = nullptr;
    ::DuplicateHandle(::GetCurrentProcess(), handle_of(0), ::GetCurrentProcess(), &copy, 0, FALSE,
                      DUPLICATE_SAME_ACCESS);
    return adopt_handle(copy);
}

}  // namespace

HANDLE open_patiently(const fs::path& path, DWORD access, DWORD share, DWORD creation, DWORD flags) {
    const std::wstring name = path == "/dev/null" ? L"NUL" : long_name(path);
    std::optional<AccessList> list;
    if (creation != OPEN_EXISTING) list.emplace(0600, Secured::file);
    HANDLE file = INVALID_HANDLE_VALUE;
    const DWORD error = patiently(is_held, [&] {
        file =
            ::CreateFileW(name.c_str(), access, share, list ? list->attributes() : nullptr, creation, flags, nullptr);
        return file != INVALID_HANDLE_VALUE;
    });
    list.reset();
    ::SetLastError(error);
    return file;
}

Fd open_file(const fs::path& path, FileUse use, Links links) {
    if (path == "/dev/stdin") return open_standard_input();
    const bool reads = use == FileUse::read || use == FileUse::peek;
    const DWORD access = reads                    ? GENERIC_READ
                         : use == FileUse::append ? FILE_GENERIC_WRITE & ~DWORD{FILE_WRITE_DATA}
                                                  : GENERIC_READ | GENERIC_WRITE;
    const DWORD creation = reads || use == FileUse::update ? OPEN_EXISTING
                           : use == FileUse::create_new    ? CREATE_NEW
                                                           : OPEN_ALWAYS;
    const DWORD flags = (reads ? FILE_FLAG_BACKUP_SEMANTICS : 0) |  // A folder is opened too, and named as such later.
                        (links == Links::refuse ? FILE_FLAG_OPEN_REPARSE_POINT : 0);
    Fd file = adopt_handle(open_patiently(path, access, kShareAll, creation, flags));
    FILE_ATTRIBUTE_TAG_INFO tag{};
    if (links == Links::refuse && file.valid() &&
        ::GetFileInformationByHandleEx(handle_of(file.get()), FileAttributeTagInfo, &tag, sizeof tag) &&
        (tag.FileAttributes & FILE_ATTRIBUTE_REPARSE_POINT) != 0 && IsReparseTagNameSurrogate(tag.ReparseTag)) {
        file.reset();
        errno = ELOOP;
    }
    return file;
}

Transfer read_at(const Fd& file, std::uint64_t offset, std::span<char> buffer) {
    OVERLAPPED at = position(offset);
    DWORD got = 0;
    if (::ReadFile(handle_of(file.get()), buffer.data(), piece_of(buffer.size()), &got, &at)) return {got};
    return {.error = ::GetLastError() == ERROR_HANDLE_EOF ? 0 : last_errno()};
}

int write_at(const Fd& file, std::uint64_t offset, std::string_view data) {
    if (FullDisk::is_active() && !data.empty()) return ENOSPC;
    for (std::size_t done = 0; done < data.size();) {
        OVERLAPPED at = position(offset + done);
        DWORD put = 0;
        if (!::WriteFile(handle_of(file.get()), data.data() + done, piece_of(data.size() - done), &put, &at))
            return last_errno();
        done += put;
    }
    return 0;
}

std::optional<std::uint64_t> file_size(const Fd& file) {
    const HANDLE handle = handle_of(file.get());
    FILE_STANDARD_INFO info{};
    if (::GetFileType(handle) != FILE_TYPE_DISK ||
        !::GetFileInformationByHandleEx(handle, FileStandardInfo, &info, sizeof info) || info.Directory)
        return std::nullopt;
    return static_cast<std::uint64_t>(info.EndOfFile.QuadPart);
}

int truncate_file(const Fd& file, std::uint64_t size) {
    FILE_END_OF_FILE_INFO end{};
    end.EndOfFile.QuadPart = static_cast<LONGLONG>(size);
    return ::SetFileInformationByHandle(handle_of(file.get()), FileEndOfFileInfo, &end, sizeof end) ? 0 : last_errno();
}

int sync_file(const Fd& file) {
    return ::FlushFileBuffers(handle_of(file.get())) ? 0 : last_errno();
}

// NTFS logs changes of names, and flushing a file flushes that log. Other file systems may refuse to flush a folder.
int sync_folder(const fs::path& folder) {
    const Handle opened = own_handle(open_patiently(folder.empty() ? "." : folder, FILE_GENERIC_WRITE, kShareAll,
                                                    OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS));
    if (opened) ::FlushFileBuffers(opened.get());
    return 0;
}

// Replacing a file that is open is "access denied".
int rename_file(const fs::path& from, const fs::path& to) {
    const std::wstring source = long_name(from), target = long_name(to);
    return errno_of(patiently([](DWORD error) { return is_held(error) || error == ERROR_ACCESS_DENIED; },
                              [&] {
                                  return ::MoveFileExW(source.c_str(), target.c_str(),
                                                       MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH);
                              }));
}

int remove_file(const fs::path& path) {
    const std::wstring name = long_name(path);
    return errno_of(patiently([](DWORD error) { return error == ERROR_SHARING_VIOLATION; },
                              [&] { return ::DeleteFileW(name.c_str()); }));
}

int make_folder(const fs::path& path) {
    AccessList list(0700, Secured::folder);
    return ::CreateDirectoryW(long_name(path).c_str(), list.attributes()) ? 0 : last_errno();
}

// The size in a folder's index can be out of date, so each file is asked.
int list_folder(const fs::path& folder, std::vector<FolderEntry>& entries) {
    WIN32_FIND_DATAW found{};
    const HANDLE search = ::FindFirstFileW(long_name(folder / "*").c_str(), &found);
    if (search == INVALID_HANDLE_VALUE) return last_errno();
    do {
        const std::wstring_view name = found.cFileName;
        WIN32_FILE_ATTRIBUTE_DATA file{found.dwFileAttributes, {}, {}, {}, found.nFileSizeHigh, found.nFileSizeLow};
        if (name == L"." || name == L"..") continue;
        ::GetFileAttributesExW(long_name(folder / name).c_str(), GetFileExInfoStandard, &file);
        entries.push_back({to_utf8(name), (file.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY) != 0,
                           std::uint64_t{file.nFileSizeHigh} << 32U | file.nFileSizeLow});
    } while (::FindNextFileW(search, &found));
    const int error = ::GetLastError() == ERROR_NO_MORE_FILES ? 0 : last_errno();
    ::FindClose(search);
    return error;
}

int remove_empty_folder(const fs::path& path) {
    return ::RemoveDirectoryW(long_name(path).c_str()) ? 0 : last_errno();
}

int set_mode(const fs::path& path, FileMode mode) {
    const Handle file = own_handle(open_patiently(path, READ_CONTROL | WRITE_DAC | FILE_READ_ATTRIBUTES, kShareAll,
                                                  OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS));
    BY_HANDLE_FILE_INFORMATION info{};
    if (!file || !::GetFileInformationByHandle(file.get(), &info)) return last_errno();
    const bool is_folder = (info.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY) != 0;
    return AccessList(mode, is_folder ? Secured::folder : Secured::file).apply_to(file.get());
}

FileId file_id(const fs::path& path) {
    const Handle file = own_handle(::CreateFileW(long_name(path).c_str(), FILE_READ_ATTRIBUTES, kShareAll, nullptr,
                                                 OPEN_EXISTING, FILE_FLAG_BACKUP_SEMANTICS, nullptr));
    return file ? id_of(file.get()) : FileId{};
}

FileId file_id(const Fd& file) {
    return id_of(handle_of(file.get()));
}

}  // namespace grapevine::io

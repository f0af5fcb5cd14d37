#include "platform/process/process.hpp"

#include "platform/files/access_windows.hpp"

#include <shellapi.h>
#include <winternl.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <map>
#include <mutex>
#include <thread>

#include "platform/files/files.hpp"
#include "platform/process/signals_windows.hpp"

namespace grapevine::io {

namespace {

Handle open_process(std::int64_t id) {
    return Handle(::OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION | SYNCHRONIZE, FALSE, static_cast<DWORD>(id)));
}

// Never destroyed, because they are used at the very end of the process.
std::mutex& process_mutex() {
    static std::mutex& mutex = *new std::mutex;
    return mutex;
}

std::vector<void (*)()>& exit_work() {
    static auto& all = *new std::vector<void (*)()>;
    return all;
}

void run_exit_work() {
    static const auto is_shutting_down = find_function<BOOLEAN()>(L"ntdll.dll", "RtlDllShutdownInProgress");
    if (is_shutting_down != nullptr && is_shutting_down()) return;  // All other threads have been killed.
    std::unique_lock lock(process_mutex());
    const std::vector<void (*)()> all = std::exchange(exit_work(), {});
    lock.unlock();
    std::for_each(all.rbegin(), all.rend(), [](void (*work)()) { work(); });
}

// In a DLL std::atexit() is too late. The C runtime of the program calls its own list earlier.
void register_exit_work() {
    HMODULE self = nullptr;
    ::GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS | GET_MODULE_HANDLE_EX_FLAG_PIN,
                         reinterpret_cast<const wchar_t*>(&run_exit_work), &self);
    if (self == ::GetModuleHandleW(nullptr)) return static_cast<void>(std::atexit(run_exit_work));
    for (const auto& [library, name] : {std::pair(L"ucrtbase.dll", "_crt_atexit"), std::pair(L"msvcrt.dll", "atexit")})
        if (const auto add = find_function<int(void (*)())>(library, name)) add(run_exit_work);
}

HANDLE interrupt_event() {
    static const HANDLE event = ::CreateEventW(nullptr, FALSE, FALSE, nullptr);
    return event;
}

}  // namespace

std::int64_t process_id() {
    return ::GetCurrentProcessId();
}

bool process_exists(std::int64_t id) {
    const Handle process = open_process(id);
    return process ? ::WaitForSingleObject(process.get(), 0) == WAIT_TIMEOUT : ::GetLastError() == ERROR_ACCESS_DENIED;
}

std::vector<std::string> command_line_of(std::int64_t id) {
    constexpr int kCommandLineInformation = 60;
    static const auto query =
        find_function<LONG(HANDLE, int, void*, ULONG, ULONG*)>(L"ntdll.dll", "NtQueryInformationProcess");
    std::vector<UNICODE_STRING> room(4200);  // The text follows the first. It has at most 64 KiB.
    const auto bytes = static_cast<ULONG>(room.size() * sizeof room[0]);
    if (query(open_process(id).get(), kCommandLineInformation, room.data(), bytes, nullptr) < 0) return {};
    int count = 0;
    wchar_t** split = ::CommandLineToArgvW(std::wstring(room[0].Buffer, room[0].Length / 2).c_str(), &count);
    std::vector<std::string> words;
    for (int i = 0; i < count; ++i)
        words.push_back(to_utf8(split[i]));
    ::LocalFree(split);
    return words;
}

std::string user_id() {
    static const std::string& user = *new std::string(user_of_process(::GetCurrentProcess()));
    return user;
}

bool is_superuser() {
    std::array<char, SECURITY_MAX_SID_SIZE> administrators{};
    DWORD bytes = administrators.size();
    BOOL is_member = FALSE;  // Without elevation, the token has that group only for denying.
    return ::CreateWellKnownSid(WinBuiltinAdministratorsSid, nullptr, administrators.data(), &bytes) &&
           ::CheckTokenMembership(nullptr, administrators.data(), &is_member) && is_member;
}

std::string host_name() {
    std::array<wchar_t, 256> name{};
    DWORD length = name.size();
    return ::GetComputerNameExW(ComputerNameDnsHostname, name.data(), &length) ? to_utf8(name.data()) : "";
}

std::size_t descriptor_limit() {
    return std::size_t{1} << 24U;
}

std::size_t usable_cores() {
    return std::max(std::thread::hardware_concurrency(), 1U);
}

const char* variable(const char* name) {
    static auto& values = *new std::map<std::string, std::string>;
    const std::wstring wide_name = to_utf16(name);
    std::wstring value(::GetEnvironmentVariableW(wide_name.c_str(), nullptr, 0), L'\0');
    if (value.empty()) return nullptr;
    value.resize(::GetEnvironmentVariableW(wide_name.c_str(), value.data(), static_cast<DWORD>(value.size())));
    const std::lock_guard lock(process_mutex());
    std::string& kept = values[name];
    if (std::string text = to_utf8(value); text != kept) kept = std::move(text);
    return kept.c_str();
}

char** environment_entries() {
    static std::vector<std::string> entries;
    static std::vector<char*> pointers;
    entries.clear();
    pointers.clear();
    wchar_t* block = ::GetEnvironmentStringsW();
    for (const wchar_t* entry = block; *entry != L'\0'; entry += std::wcslen(entry) + 1)
        entries.push_back(to_utf8(entry));
    ::FreeEnvironmentStringsW(block);
    for (std::string& entry : entries)
        pointers.push_back(entry.data());
    pointers.push_back(nullptr);
    return pointers.data();
}

base::Result<std::filesystem::path> own_program() {
    std::wstring name(32768, L'\0');
    name.resize(::GetModuleFileNameW(nullptr, name.data(), static_cast<DWORD>(name.size())));
    if (name.empty()) return tl::unexpected(system_error("this program", "cannot be found", last_errno()));
    return std::filesystem::path(name);
}

bool is_executable(const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::is_regular_file(path, ignored);
}

void with_signals_blocked(const std::function<void()>& start) {
    start();
}

void name_this_thread(const char* name) {
    if (const auto set = find_function<HRESULT(HANDLE, PCWSTR)>(L"kernel32.dll", "SetThreadDescription"))
        set(::GetCurrentThread(), to_utf16(name).c_str());
}

void on_fork(void (*)(), void (*)(), void (*)()) {}

void at_exit(void (*work)()) {
    [[maybe_unused]] static const bool is_registered = (register_exit_work(), true);
    const std::lock_guard lock(process_mutex());
    exit_work().push_back(work);
}

void request_termination() {
    deliver_signal(Signal::terminate);
}

void set_variable(const char* name, const char* value) {
    ::SetEnvironmentVariableW(to_utf16(name).c_str(), to_utf16(value).c_str());
}

void unset_variable(const char* name) {
    ::SetEnvironmentVariableW(to_utf16(name).c_str(), nullptr);
}

// The folder above is made too, because whoever owns it could replace `path`.
bool act_as_owner_of(const std::filesystem::path& path) {
    if (!is_superuser()) return false;
    share_with_service();
    make_folder(path.parent_path());
    return true;
}

void act_as_superuser() {}

void trim_heap() {
    ::HeapCompact(::GetProcessHeap(), 0);
}

void ignore_write_signals() {}

void on_first_interrupt(void (*handler)(int)) {
    set_signal_listener([handler, is_first = true](Signal signal) mutable {
        if (!std::exchange(is_first, false)) return false;
        handler(number_of(signal));
        return true;
    });
}

void defer_interrupts() {
    set_signal_listener([](Signal) { return ::SetEvent(interrupt_event()) != FALSE; });
}

bool await_interrupt(base::Duration limit) {
    const auto ms = static_cast<DWORD>(std::chrono::ceil<std::chrono::milliseconds>(limit).count());
    return ::WaitForSingleObject(interrupt_event(), ms) == WAIT_OBJECT_0;
}

}  // namespace grapevine::io

#include "platform/process/spawn_process.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cwctype>

#include "platform/net/bridge_windows.hpp"
#include "platform/process/process.hpp"
#include "platform/process/signals_windows.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::io {

namespace {

constexpr std::string_view kShellOptions = "/d /s /c";  // cmd.exe takes what follows in quotes as it is.

std::function<void()> stop_listener;

// Quotes a word so that the C runtime and CommandLineToArgvW() read it back.
std::string quoted_word(const std::string& word) {
    if (!word.empty() && word.find_first_of(" \t\n\v\"") == word.npos) return word;
    std::string out = "\"";
    std::size_t backslashes = 0;
    for (const char c : word) {
        if (c == '"') out.append(backslashes + 1, '\\');
        backslashes = c == '\\' ? backslashes + 1 : 0;
        out += c;
    }
    return out.append(backslashes, '\\') + '"';
}

std::wstring command_line(const std::vector<std::string>& words) {
    if (words.size() == 3 && words[1] == kShellOptions)
        return to_utf16(quoted_word(words[0]) + ' ' + words[1] + " \"" + words[2] + '"');
    std::string line;
    for (const std::string& word : words)
        line += (line.empty() ? "" : " ") + quoted_word(word);
    return to_utf16(line);
}

// Windows takes the first of two entries with one name, and `entries` mean the last.
std::wstring environment_block(const std::vector<std::string>& entries) {
    std::wstring block;
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
        block += to_utf16(*entry) + L'\0';
    return block + L'\0';
}

Handle duplicate(HANDLE handle, BOOL is_inherited = FALSE) {
    HANDLE copy = nullptr;
    ::DuplicateHandle(::GetCurrentProcess(), handle, ::GetCurrentProcess(), &copy, 0, is_inherited,
                      DUPLICATE_SAME_ACCESS);
    return Handle(copy);
}

struct Started {
    Handle process, job;
    DWORD pid = 0;
};

// The process is in a job that ends with its last handle, and inherits only `streams`.
base::Result<Started> start(const std::vector<std::string>& words, const std::array<HANDLE, 3>& streams,
                            std::wstring environment, DWORD flags) {
    const std::array copies{duplicate(streams[0], TRUE), duplicate(streams[1], TRUE), duplicate(streams[2], TRUE)};
    std::vector<HANDLE> inherited;
    for (const Handle& copy : copies)
        if (copy) inherited.push_back(copy.get());
    std::array<void*, 32> attributes{};
    SIZE_T bytes = sizeof attributes;
    STARTUPINFOEXW startup{};
    startup.StartupInfo.cb = sizeof startup;
    startup.StartupInfo.dwFlags = STARTF_USESTDHANDLES;
    startup.StartupInfo.hStdInput = copies[0].get();
    startup.StartupInfo.hStdOutput = copies[1].get();
    startup.StartupInfo.hStdError = copies[2].get();
    startup.lpAttributeList = reinterpret_cast<LPPROC_THREAD_ATTRIBUTE_LIST>(attributes.data());
    ::InitializeProcThreadAttributeList(startup.lpAttributeList, 1, 0, &bytes);
    if (!inherited.empty())
        ::UpdateProcThreadAttribute(startup.lpAttributeList, 0, PROC_THREAD_ATTRIBUTE_HANDLE_LIST, inherited.data(),
                                    inherited.size() * sizeof(HANDLE), nullptr, nullptr);
    std::wstring line = command_line(words);
    PROCESS_INFORMATION child{};
    const bool is_started =
        ::CreateProcessW(to_utf16(words[0]).c_str(), line.data(), nullptr, nullptr, !inherited.empty(),
                         flags | CREATE_SUSPENDED | CREATE_UNICODE_ENVIRONMENT | EXTENDED_STARTUPINFO_PRESENT,
                         environment.empty() ? nullptr : environment.data(), nullptr, &startup.StartupInfo, &child);
    const int error = last_errno();
    ::DeleteProcThreadAttributeList(startup.lpAttributeList);
    if (!is_started) return tl::unexpected(system_error(words[0], "execute", error));
    Started started{Handle(child.hProcess), Handle(::CreateJobObjectW(nullptr, nullptr)), child.dwProcessId};
    JOBOBJECT_EXTENDED_LIMIT_INFORMATION limits{};
    limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
    ::SetInformationJobObject(started.job.get(), JobObjectExtendedLimitInformation, &limits, sizeof limits);
    ::AssignProcessToJobObject(started.job.get(), child.hProcess);
    ::ResumeThread(Handle(child.hThread).get());
    return started;
}

struct Pipe {
    Handle read_end, write_end;
};

Pipe make_pipe() {
    HANDLE read_end = nullptr, write_end = nullptr;
    ::CreatePipe(&read_end, &write_end, nullptr, 64U * 1024U);
    return {Handle(read_end), Handle(write_end)};
}

// Moves the bridge's socket to `socket`, and its thread to `copiers`. Returns false if there is no bridge.
bool take(base::Result<Bridge> bridge, Fd& socket, std::vector<std::jthread>& copiers) {
    if (!bridge) return false;
    socket = std::move(bridge->socket);
    copiers.push_back(std::move(bridge->copier));
    return true;
}

DWORD await_exit(HANDLE process) {
    DWORD code = kKilledCode;
    ::WaitForSingleObject(process, INFINITE);
    ::GetExitCodeProcess(process, &code);
    return code;
}

void set_stopped(const SpawnedProcess& process, Signal signal) {
    const bool stops = signal == Signal::stop;
    const auto change = find_function<LONG(HANDLE)>(L"ntdll.dll", stops ? "NtSuspendProcess" : "NtResumeProcess");
    if (process.is_stopped == stops || change(handle_of(process.handle.get())) < 0) return;
    process.is_stopped = stops;
    if (stop_listener) stop_listener();
}

}  // namespace

void set_stop_listener(std::function<void()> work) {
    stop_listener = std::move(work);
}

// `ended` closes only after the output has been copied. For that, what the child has left running is killed.
base::Result<SpawnedProcess> spawn_process(const std::vector<std::string>& command, ChildInput input,
                                           const std::vector<std::string>& extra) {
    Pipe in = make_pipe(), out = make_pipe(), err = make_pipe();
    auto ends = socket_pair();
    if (!ends) return tl::unexpected(ends.error());
    auto started = start(command, {in.read_end.get(), out.write_end.get(), err.write_end.get()},
                         environment_block(child_environment(extra)), CREATE_NEW_PROCESS_GROUP);
    if (!started) return tl::unexpected(started.error());
    SpawnedProcess child{static_cast<int>(started->pid),
                         std::move(ends->first),
                         {},
                         {},
                         {},
                         adopt_handle(started->job.release()),
                         adopt_handle(duplicate(started->process.get()).release())};
    std::vector<std::jthread> copiers;
    const bool is_bridged = take(bridge_from(std::move(out.read_end)), child.out, copiers) &&
                            take(bridge_from(std::move(err.read_end)), child.err, copiers);
    std::thread([process = std::move(started->process), job = duplicate(handle_of(child.lifeline.get())),
                 copiers = std::move(copiers), ended = ends->second.release()]() mutable {
        await_exit(process.get());
        ::TerminateJobObject(job.get(), kKilledCode);
        copiers.clear();
        close_descriptor(ended);
    }).detach();
    auto feeder = input == ChildInput::pipe ? bridge_to(std::move(in.write_end)) : base::Result<Bridge>();
    if (feeder && feeder->copier.joinable()) feeder->copier.detach();
    if (!is_bridged || !feeder) {
        kill_and_reap(child);
        return base::fail(base::ErrorCode::exhausted, command[0] + ": no sockets are left for its streams");
    }
    child.in = std::move(feeder->socket);
    return child;
}

std::vector<std::string> shell_command(const std::string& text) {
    const char* shell = variable("ComSpec");
    return {shell != nullptr ? shell : R"(C:\Windows\System32\cmd.exe)", std::string(kShellOptions), text};
}

// Ctrl-C reaches both processes by itself.
base::Error replace_process(const std::filesystem::path& program, char** argv) {
    std::vector<std::string> words{program.string()};
    for (char** word = argv + 1; *word != nullptr; ++word)
        words.emplace_back(*word);
    const auto started = start(words, {handle_of(kStdin), handle_of(kStdout), handle_of(kStderr)}, {}, 0);
    if (!started) return started.error();
    set_signal_listener(
        [pid = started->pid](Signal signal) { return signal == Signal::interrupt || ask_to_terminate(pid); });
    std::_Exit(static_cast<int>(await_exit(started->process.get())));
}

bool has_exited(const SpawnedProcess& process) {
    return ::WaitForSingleObject(handle_of(process.handle.get()), 0) == WAIT_OBJECT_0;
}

int reap(const SpawnedProcess& process) {
    return static_cast<int>(await_exit(handle_of(process.handle.get())));
}

int kill_and_reap(SpawnedProcess& process) {
    send_signal(process, Signal::kill);
    process.pid = 0;
    return reap(process);
}

void send_signal(const SpawnedProcess& process, Signal signal) {
    if (signal == Signal::stop || signal == Signal::resume) return set_stopped(process, signal);
    if (signal != Signal::kill && ask_to_terminate(static_cast<DWORD>(process.pid))) return;
    if (!has_exited(process)) ::TerminateProcess(handle_of(process.handle.get()), kKilledCode);
}

std::optional<bool> stop_since(const SpawnedProcess& process) {
    const bool has_changed = std::exchange(process.was_stopped, process.is_stopped) != process.is_stopped;
    return has_changed ? std::optional(process.is_stopped) : std::nullopt;
}

// The codes of exceptions, and kKilledCode, are negative.
std::optional<int> exit_code_of(int status) {
    return status >= 0 ? std::optional(status) : std::nullopt;
}

std::string describe_wait_status(int status) {
    if (status >= 0) return "exit code " + std::to_string(status);
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "exception 0x%08X", static_cast<unsigned>(status));
    return static_cast<DWORD>(status) == kKilledCode ? "killed" : text.data();
}

}  // namespace grapevine::io

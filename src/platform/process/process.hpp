#pragma once

// This process, its threads and its signals. Only programs may call the functions that change process-wide state; the
// library must not.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>
#include "base/result.hpp"
#include "base/time.hpp"

namespace grapevine::io {

#ifdef __linux__
inline constexpr bool kIsLinux = true;  // For what exists only there, such as network namespaces.
#else
inline constexpr bool kIsLinux = false;
#endif

[[nodiscard]] std::int64_t process_id();
[[nodiscard]] bool process_exists(std::int64_t id);
// Returns the command line of process `id`, or an empty vector if it cannot be read.
[[nodiscard]] std::vector<std::string> command_line_of(std::int64_t id);
// A number, or on Windows a SID.
[[nodiscard]] std::string user_id();
// Root, or an administrator with elevated rights.
[[nodiscard]] bool is_superuser();
[[nodiscard]] std::string host_name();
[[nodiscard]] std::size_t descriptor_limit();
[[nodiscard]] std::size_t usable_cores();
// The value of a variable of the environment in UTF-8, or null. It is valid until the variable is changed.
[[nodiscard]] const char* variable(const char* name);
// The entries "NAME=value", up to a null pointer.
[[nodiscard]] char** environment_entries();
[[nodiscard]] base::Result<std::filesystem::path> own_program();
[[nodiscard]] bool is_executable(const std::filesystem::path& path);

// Runs `start` with signals blocked. Threads that it starts inherit that, and so leave the signals to the application.
void with_signals_blocked(const std::function<void()>& start);
void name_this_thread(const char* name);
void on_fork(void (*before)(), void (*in_parent)(), void (*in_child)());
// Like std::atexit(), but `work` runs only while the other threads still exist, also in a DLL.
void at_exit(void (*work)());
// As if a user had sent SIGTERM.
void request_termination();

// These change the environment. They are for programs, not for library code.
void set_variable(const char* name, const char* value);
// Also overwrites the value, which others could read in /proc.
void unset_variable(const char* name);
// act_as_owner_of() makes a process of root use files as the owner of `path`, until act_as_superuser(). It returns
// whether it has changed the user. On Windows the process stays as it is, and gives the service access to its files.
bool act_as_owner_of(const std::filesystem::path& path);
void act_as_superuser();
// Returns free memory to the system.
void trim_heap();
// Makes a write to a closed pipe, or beyond the file size limit, fail instead of killing the process.
void ignore_write_signals();
// Executes `program`, and returns only on failure. A name without a folder is looked up in PATH. On Windows this
// process stays, passes signals on, and ends with the exit code of the new one.
base::Error replace_process(const std::filesystem::path& program, char** argv);
// The first SIGINT, SIGTERM or SIGHUP calls `handler` as a signal handler, or on another thread; a second one ends the
// process.
void on_first_interrupt(void (*handler)(int));
// defer_interrupts() keeps termination signals pending. await_interrupt() returns whether one came within `limit`.
void defer_interrupts();
[[nodiscard]] bool await_interrupt(base::Duration limit);

}  // namespace grapevine::io

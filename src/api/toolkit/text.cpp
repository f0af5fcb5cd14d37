#include "api/toolkit/text.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "base/encoding.hpp"
#include "base/legible.hpp"
#include "base/parsing.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::cli {
namespace {

constexpr std::size_t kMessageMax = 400;  // Maximum characters in one error message.
constexpr std::size_t kColumnsMin = 40;
constexpr std::size_t kColumnsMax = 100;
constexpr std::size_t kColumnsDefault = 80;

std::atomic<bool> output_lost = false;  // Global, because standard output is shared by the whole process.

}  // namespace

int exit_code(Exit code) {
    return static_cast<int>(code);
}

void complain(std::string_view message) {
    write_all(io::kStderr, "grapevine: " + base::legible(message, kMessageMax) + "\n");
}

int fail_with(const base::Error& error) {
    complain(error.message);
    switch (error.code) {
        case base::ErrorCode::invalid: return exit_code(Exit::usage);
        case base::ErrorCode::not_found: return exit_code(Exit::not_found);
        case base::ErrorCode::denied: return exit_code(Exit::denied);
        case base::ErrorCode::failed:
        case base::ErrorCode::exhausted:
        case base::ErrorCode::busy: break;
    }
    return exit_code(Exit::failed);
}

int fail_usage(std::string_view message) {
    complain(message);
    return exit_code(Exit::usage);
}

std::string wrapped(std::string_view text, std::size_t columns, std::size_t indent) {
    std::string out;
    std::size_t used = indent;
    while (!text.empty()) {
        const std::string_view word = base::take_until(text, ' ');
        if (used > indent && used + 1 + word.size() > columns) {
            out += "\n" + std::string(indent, ' ');
            used = indent;
        } else if (used > indent) {
            out += ' ';
            ++used;
        }
        out += word;
        used += word.size();
    }
    return out;
}

std::size_t help_columns() {
    std::size_t columns = kColumnsDefault;
    if (const auto size = io::terminal_size(io::kStdout))
        columns = size->columns;
    else if (const char* text = io::variable("COLUMNS"))
        columns = base::parse_number("COLUMNS", text, kColumnsMin, kColumnsMax).value_or(kColumnsDefault);
    return std::clamp(columns, kColumnsMin, kColumnsMax);
}

bool write_all(int fd, std::string_view text) {
    while (!text.empty()) {
        const io::Transfer written = io::write_some(fd, text);
        text.remove_prefix(written.bytes);
        if (written.would_block) io::wait_for({.fd = fd, .to_read = false, .to_write = true});
        if (written.error != 0) {
            note_output_error(fd, written.error);
            return false;
        }
    }
    return true;
}

void note_output_error(int fd, int error) {
    if (fd == io::kStdout && !output_lost.exchange(true) && error != EPIPE)
        complain("standard output: " + io::errno_text(error));
}

int closing_code(int code) {
    return code == exit_code(Exit::done) && output_lost ? exit_code(Exit::failed) : code;
}

}  // namespace grapevine::cli

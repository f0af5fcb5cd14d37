#pragma once

// The properties of the terminal, and printing of tables to it.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/shared/stdio.hpp"
#include "cli/shared/text.hpp"

namespace grapevine::apps {

struct Terminal {
    bool live = false;   // The output is a terminal that can move its cursor.
    bool color = false;  // Live, and NO_COLOR is not set.
    bool utf8 = false;   // Live, and its locale has more than ASCII: lines and bars may be drawn.
    std::size_t columns = 80;
    std::size_t rows = 24;
};

// A terminal with TERM=dumb does not count as live.
Terminal inspect_terminal(int fd);

enum class Tint : std::uint8_t { plain, dim, bold, good, warn, bad };
// `text` in a colour, if the terminal has them.
std::string tinted(const Terminal& terminal, Tint tint, std::string_view text);

// painted() returns `text` in one of kPalette colours, which differ from the tints good, warn and bad.
inline constexpr std::size_t kPalette = 5;
std::string painted(const Terminal& terminal, std::size_t colour, std::string_view text);

struct Cell {
    std::string text;
    Tint tint = Tint::plain;
};
struct Column {
    std::string title;
    Align align = Align::left;
    std::size_t drop_order = 0;  // On a narrow terminal, the highest is hidden first; 0 is never hidden.
};

// Columns as wide as their content, two spaces apart.
std::vector<std::string> table_lines(const Terminal& terminal, std::vector<Column> columns,
                                     std::vector<std::vector<Cell>> rows);
// Joins the lines, each with a newline and without trailing spaces.
std::string lines_text(const std::vector<std::string>& lines);
std::string table_text(const Terminal& terminal, std::vector<Column> columns, std::vector<std::vector<Cell>> rows);

// On a live terminal, redraws lines in place. They are cut to its width and height, because a wrapped line could not be
// erased again. On any other output, just prints them.
class Screen {
public:
    // Blocking mode, for programs that have nothing else to do.
    explicit Screen(int fd) : fd_(fd) {}
    // Non-blocking mode: skips redraws while a table is partly written, and buffers up to kPendingMax bytes from say().
    static constexpr std::size_t kPendingMax = 256 * 1024;
    Screen(io::Runtime& runtime, int fd) : fd_(fd) { patient_.emplace(runtime, fd); }
    ~Screen();
    Screen(const Screen&) = delete;
    Screen& operator=(const Screen&) = delete;

    // Replaces the previously drawn lines.
    void draw(const std::vector<std::string>& lines);
    // Prints a permanent line above the next draw().
    void say(const std::string& line);

private:
    [[nodiscard]] std::string back(const Terminal& terminal);
    void put(std::string_view text);

    int fd_;
    std::optional<Output> patient_;
    std::vector<std::size_t> drawn_;  // The widths of the lines that draw() showed last.
    bool cursor_hidden_ = false;
};

}  // namespace grapevine::apps

#include "cli/shared/terminal.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "api/toolkit/text.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kGap = 2;
// Overwrite each line and erase only its remainder. Clearing the screen would flicker, and fill the scrollback of some
// terminals.
constexpr const char* kEndOfLine = "\x1b[K\n";
constexpr const char* kEraseBelow = "\x1b[J";

std::vector<std::size_t> widths_of(const std::vector<Column>& columns, const std::vector<std::vector<Cell>>& rows) {
    std::vector<std::size_t> widths;
    for (std::size_t i = 0; i < columns.size(); ++i) {
        std::size_t width = columns[i].title.size();
        for (const std::vector<Cell>& row : rows)
            width = std::max(width, display_width(row[i].text));
        widths.push_back(width);
    }
    return widths;
}

std::size_t total(const std::vector<std::size_t>& widths) {
    std::size_t sum = 0;
    for (const std::size_t width : widths)
        sum += width + kGap;
    return sum > kGap ? sum - kGap : sum;
}

void drop_column(std::size_t at, std::vector<Column>& columns, std::vector<std::vector<Cell>>& rows) {
    const auto offset = static_cast<std::ptrdiff_t>(at);
    columns.erase(columns.begin() + offset);
    for (std::vector<Cell>& row : rows)
        row.erase(row.begin() + offset);
}

void fit(std::size_t available, std::vector<Column>& columns, std::vector<std::vector<Cell>>& rows) {
    while (total(widths_of(columns, rows)) > available) {
        const auto victim = std::max_element(columns.begin(), columns.end(), [](const Column& a, const Column& b) {
            return a.drop_order < b.drop_order;
        });
        if (victim == columns.end() || victim->drop_order == 0) return;
        drop_column(static_cast<std::size_t>(victim - columns.begin()), columns, rows);
    }
}

std::string line_of(const Terminal& terminal, const std::vector<Column>& columns,
                    const std::vector<std::size_t>& widths, const std::vector<Cell>& cells) {
    std::string line;
    for (std::size_t i = 0; i < cells.size(); ++i) {
        const bool last = i + 1 == cells.size() && columns[i].align == Align::left;
        line += (i == 0 ? "" : std::string(kGap, ' ')) +
                tinted(terminal, cells[i].tint,
                       last ? cells[i].text : filled_to(cells[i].text, widths[i], columns[i].align));
    }
    return line;
}

std::string coloured(const Terminal& terminal, std::string_view code, std::string_view text) {
    if (!terminal.color || code.empty()) return std::string(text);
    return "\x1b[" + std::string(code) + "m" + std::string(text) + "\x1b[0m";
}

}  // namespace

Terminal inspect_terminal(int fd) {
    Terminal terminal;
    terminal.live = io::understands_escapes(fd);
    const char* no_color = io::variable("NO_COLOR");
    terminal.color = terminal.live && (no_color == nullptr || *no_color == '\0');
    terminal.utf8 = terminal.live && io::terminal_shows_utf8();
    if (const auto size = io::terminal_size(fd); size && size->rows > 0) {
        terminal.columns = size->columns;
        terminal.rows = size->rows;
    } else if (!terminal.live) {
        terminal.columns = 160;  // A file or a pipe: nothing is left out.
        terminal.rows = 1000;
    }
    return terminal;
}

std::string tinted(const Terminal& terminal, Tint tint, std::string_view text) {
    static constexpr std::array<std::string_view, 6> kCodes{"", "2", "1", "32", "33", "31"};
    return coloured(terminal, kCodes[static_cast<std::size_t>(tint)], text);
}

std::string painted(const Terminal& terminal, std::size_t colour, std::string_view text) {
    static constexpr std::array<std::string_view, kPalette> kCodes{"36", "34", "35", "96", "94"};
    return coloured(terminal, kCodes[colour % kPalette], text);
}

std::vector<std::string> table_lines(const Terminal& terminal, std::vector<Column> columns,
                                     std::vector<std::vector<Cell>> rows) {
    fit(terminal.columns, columns, rows);
    const std::vector<std::size_t> widths = widths_of(columns, rows);
    std::vector<Cell> titles;
    for (const Column& column : columns)
        titles.push_back({column.title, Tint::bold});
    std::vector<std::string> lines{line_of(terminal, columns, widths, titles)};
    for (const std::vector<Cell>& row : rows)
        lines.push_back(line_of(terminal, columns, widths, row));
    return lines;
}

std::string lines_text(const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : lines)
        out += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
    return out;
}

std::string table_text(const Terminal& terminal, std::vector<Column> columns, std::vector<std::vector<Cell>> rows) {
    return lines_text(table_lines(terminal, std::move(columns), std::move(rows)));
}

Screen::~Screen() {
    if (cursor_hidden_) put("\x1b[?25h");
    if (patient_) patient_->finish();
}

void Screen::put(std::string_view text) {
    if (!patient_)
        cli::write_all(fd_, text);
    else if (patient_->pending() + text.size() <= kPendingMax)
        patient_->write(text);
}

// Returns the codes that move the cursor back over the drawn lines, which wrap if the terminal has narrowed.
std::string Screen::back(const Terminal& terminal) {
    std::size_t lines = 0;
    for (const std::size_t width : std::exchange(drawn_, {}))
        lines += std::max<std::size_t>(1, (width + terminal.columns - 1) / terminal.columns);
    return lines == 0 ? std::string{} : "\r\x1b[" + std::to_string(lines) + "A";
}

void Screen::draw(const std::vector<std::string>& lines) {
    const Terminal terminal = inspect_terminal(fd_);
    if (terminal.live && patient_ && patient_->pending() > 0) return;
    std::string out = terminal.live ? back(terminal) : std::string{};
    if (terminal.live && !std::exchange(cursor_hidden_, true)) out += "\x1b[?25l";
    const std::size_t most = terminal.live ? std::max<std::size_t>(terminal.rows, 2) - 1 : lines.size();
    for (std::size_t i = 0; i < std::min(most, lines.size()); ++i) {
        if (!terminal.live) {
            out += lines[i] + "\n";
            continue;
        }
        const std::string line = cut_to(lines[i], terminal.columns, "");
        drawn_.push_back(display_width(line));
        // On a full-width line, erase-to-end-of-line would delete the last character.
        out += line + (drawn_.back() < terminal.columns ? kEndOfLine : "\n");
    }
    put(terminal.live ? out + kEraseBelow : out);
}

void Screen::say(const std::string& line) {
    const Terminal terminal = inspect_terminal(fd_);
    put(terminal.live ? back(terminal) + line + kEndOfLine + kEraseBelow : line + "\n");
}

}  // namespace grapevine::apps

#pragma once

// The state of the user interface of `grapevine top`: the page, the filter, the order and the selected node. Keys are
// its input. It uses no clock and no terminal.
//
// Rules
//  1. The selection follows its node when the order changes. If the node disappears, the next one is selected.
//  2. While it is paused, the picture does not change. On resuming, it shows the present.
//  3. A filter applies while it is typed. An invalid one changes nothing.
//  4. Numbers sort in descending order, text alphabetically, and "worst" by Trouble. The name breaks ties. Reversing
//     inverts all of this.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/top/filter.hpp"
#include "tools/top/picture.hpp"

namespace grapevine::apps {

enum class TopSort : std::uint8_t { worst, name, mesh, type, state, process, cpu, memory, peers, sent, received, age };
std::string_view name(TopSort sort);

enum class TopPage : std::uint8_t { nodes, details, timeline, alerts, help };

struct TopKey {
    enum class Kind : std::uint8_t { text, up, down, page_up, page_down, home, end, enter, escape, backspace, redraw };
    Kind kind = Kind::text;
    std::string text{};  // One character, UTF-8.
    friend bool operator==(const TopKey&, const TopKey&) = default;
};

enum class TopCommand : std::uint8_t { none, quit };

class TopModel {
public:
    explicit TopModel(std::string fabric) : picture_(std::move(fabric)) {}
    TopModel(const TopModel&) = delete;  // rows_ points into picture_.
    TopModel& operator=(const TopModel&) = delete;

    // Updates the model from the world. While paused, changes are not shown.
    void observe(const console::World& world, const console::Moment& at);
    // `at` is the time of the key press, displayed if it pauses the view.
    TopCommand on_key(const TopKey& key, const console::Moment& at);
    // Adjusts scrolling to `room` visible lines. `lines` is the total length of a text page.
    void fit(std::size_t room, std::size_t lines);

    [[nodiscard]] const TopPicture& picture() const { return picture_; }
    [[nodiscard]] TopPage page() const { return page_; }
    // The nodes that pass the filter, sorted.
    [[nodiscard]] const std::vector<const TopNode*>& rows() const { return rows_; }
    // The chosen row; nothing if there is none.
    [[nodiscard]] const TopNode* chosen() const;
    [[nodiscard]] std::size_t chosen_index() const { return chosen_index_; }
    // The node on the details page, or null if it is no longer known.
    [[nodiscard]] const TopNode* shown() const;
    // The index of the first visible row or line of the current page.
    [[nodiscard]] std::size_t first() const { return page_ == TopPage::nodes ? first_row_ : first_line_; }
    [[nodiscard]] std::vector<const console::TimelineEvent*> events() const;
    [[nodiscard]] TopSort sort() const { return sort_; }
    [[nodiscard]] bool is_reversed() const { return reversed_; }
    [[nodiscard]] const std::string& only_mesh() const { return only_mesh_; }
    [[nodiscard]] const TopFilter& filter() const { return filter_; }
    // The filter text being typed, and its error, if any.
    [[nodiscard]] const std::optional<std::string>& typed() const { return typed_; }
    [[nodiscard]] const std::string& trouble_of_filter() const { return filter_trouble_; }
    [[nodiscard]] const std::optional<console::Moment>& paused() const { return paused_; }
    // Whether the world has changed during the pause.
    [[nodiscard]] bool is_stale() const { return stale_; }

private:
    void arrange();
    [[nodiscard]] bool is_before(const TopNode& a, const TopNode& b) const;
    void choose(std::size_t index);
    void move(const TopKey& key);
    void type(const TopKey& key);
    void set_filter(const std::string& text);
    void next_mesh();
    void open(TopPage page);
    void open_or_close(TopPage page);
    void back();
    TopCommand on_command(char command, const console::Moment& at);

    TopPicture picture_;
    std::vector<const TopNode*> rows_;  // Of picture_.
    TopPage page_ = TopPage::nodes;
    TopPage before_help_ = TopPage::nodes;
    TopSort sort_ = TopSort::worst;
    bool reversed_ = false;
    std::string only_mesh_;
    TopFilter filter_;
    std::optional<std::string> typed_;
    std::string filter_before_;  // The filter that Escape restores.
    std::string filter_trouble_;
    std::optional<base::EndpointId> chosen_;
    base::EndpointId shown_{};
    std::size_t chosen_index_ = 0;
    std::size_t first_row_ = 0, first_line_ = 0;
    std::size_t room_ = 1, lines_ = 0;
    std::optional<console::Moment> paused_;
    bool stale_ = false;
};

}  // namespace grapevine::apps

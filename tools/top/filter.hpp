#pragma once

// The filter of `grapevine top`: a list of terms that must all match. `mesh:NAME` and `type:NAME` match exactly.
// `state:` takes a name of Trouble, `well`, or `trouble` for any node that is not well and is not away. Any other term
// matches a part of the name or of an address, or a prefix of the id, ignoring case.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "tools/top/picture.hpp"

namespace grapevine::apps {

class TopFilter {
public:
    static constexpr std::size_t kBytesMax = 200;

    TopFilter() = default;
    // Errors: an unknown state (the message lists the valid ones), or text longer than kBytesMax.
    static base::Result<TopFilter> parse(std::string_view text);

    [[nodiscard]] bool passes(const TopNode& node) const;
    // Matches an event by mesh and by words in its text. Other terms are ignored.
    [[nodiscard]] bool passes(const console::TimelineEvent& event) const;
    [[nodiscard]] bool empty() const { return text_.empty(); }
    [[nodiscard]] const std::string& text() const { return text_; }

private:
    std::string text_;
    std::vector<std::string> meshes_, types_, states_, words_;
};

}  // namespace grapevine::apps

#pragma once

// Decodes keys from a terminal's input, with the ECMA-48 control sequences of xterm.
//
// Rules
//  1. A sequence may be split across reads, and has at most kSequenceMax bytes. Unknown ones are ignored.
//  2. An ESC at the end of a read is the Escape key, because terminals send a sequence in one piece.
//  3. Printable characters are text. Other control characters are ignored.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tools/top/model.hpp"

namespace grapevine::apps {

class TopKeys {
public:
    static constexpr std::size_t kSequenceMax = 32;

    void feed(std::string_view bytes, std::vector<TopKey>& out);

private:
    // Decodes one key or sequence. Returns the bytes consumed, or 0 if it is incomplete.
    std::size_t take(std::string_view bytes, std::vector<TopKey>& out);
    std::string rest_;
};

}  // namespace grapevine::apps

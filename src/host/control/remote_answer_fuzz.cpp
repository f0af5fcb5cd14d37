// Lines of another node: whatever passes the check has no control character, and names the right author.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "base/json.hpp"
#include "host/control/remote_answer.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto line =
        host::checked_remote_line(base::as_text({data, size}), {"m.t.1", "1", "h"}, host::Subject::author);
    if (!line) return 0;
    const auto answer = base::parse_json_object("answer", *line);
    GRAPEVINE_ASSERT(answer.has_value(), "a checked line is JSON");
    GRAPEVINE_ASSERT(!answer->contains("ok") || !answer->contains("name") || base::text_in(*answer, "name") == "m.t.1",
                     "an answer names its real author");
    for (const auto& member : *answer)
        GRAPEVINE_ASSERT(std::ranges::none_of(std::string(member.key()) + base::text_in(*answer, member.key()),
                                              [](unsigned char c) { return c < 0x20 || c == 0x7f; }),
                         "no control character passes");
    return 0;
}

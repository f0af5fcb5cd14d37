#include "services/forward/saved_rules.hpp"

#include <gtest/gtest.h>

namespace grapevine::services::forward {
namespace {

ForwardRules exposing(std::vector<std::string> services) {
    return *parse_forward_rules({.expose = std::move(services)});
}

TEST(SavedRules, ACommandWinsUntilTheSettingsChangeTheSameRule) {
    const ForwardRules settings = exposing({"closed=1", "moved=2"}), commands = exposing({"moved=3", "added=4"});
    EXPECT_EQ(merged(commands, settings, settings), commands);
    EXPECT_EQ(merged(commands, settings, exposing({"closed=1", "moved=2", "new=5"})),
              exposing({"moved=3", "added=4", "new=5"}));
    EXPECT_EQ(merged(commands, settings, exposing({"closed=6", "added=7"})), exposing({"closed=6", "added=7"}));
}

TEST(SavedRules, APinOfTheSettingsStaysWhenTheRestOfItsRuleChanges) {
    const auto rules = [](const std::string& backend, std::vector<std::string> allow) {
        return *parse_forward_rules({{"pg=" + backend}, std::move(allow)});
    };
    const SavedRules saved{rules("1", {"pg=anna"}), {}, rules("1", {"pg=old"})};
    EXPECT_EQ(with_pins_of(saved, rules("2", {"pg=bob", "pg=anna"}), [](const std::string&) { return "new"; }),
              rules("2", {"pg=new", "pg=old"}));
}

TEST(SavedRules, AreReadBackAndEveryCutIsNoticed) {
    const SavedRules saved{exposing({"a=1"}),
                           *parse_forward_rules({{"b=/run/b"}, {"b=home.laptop"}, {"b"}, {"[::1]:2=nas/c"}, {"1080"}})};
    const std::string text = encode_saved_rules(saved);
    EXPECT_EQ(*decode_saved_rules("file", text), saved);
    for (std::size_t size = 0; size + 1 < text.size(); ++size)
        EXPECT_FALSE(decode_saved_rules("file", text.substr(0, size))) << size;
}

}  // namespace
}  // namespace grapevine::services::forward

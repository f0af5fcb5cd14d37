#include "tools/program.hpp"

#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>
#include <regex>

namespace grapevine::apps {
namespace {

TEST(Commands, HelpOfEachFitsItsWidthAndNamesItsCodes) {
    const std::vector<Command> commands = commands_with_tools();
    for (const Command& command : commands) {
        std::vector<std::string> words{command.name.substr(0, command.name.find(' ')), "--help"};
        if (const std::size_t space = command.name.find(' '); space != std::string::npos)
            words.insert(words.begin() + 1, command.name.substr(space + 1));
        for (const std::size_t columns : {80U, 100U}) {
            const auto outcome = cli::parse_words(program_line(commands), words, columns);
            ASSERT_TRUE(outcome.has_value() && std::holds_alternative<cli::Answer>(*outcome)) << command.name;
            const std::string& help = std::get<cli::Answer>(*outcome).text;
            EXPECT_NE(help.find("Exit codes:"), std::string::npos) << command.name;
            for (std::size_t at = 0; at < help.size();) {
                const std::size_t end = help.find('\n', at);
                EXPECT_LE(end - at, columns) << command.name << ": " << help.substr(at, end - at);
                at = end + 1;
            }
        }
        EXPECT_TRUE(command.run) << command.name;
        EXPECT_FALSE(command.summary.empty()) << command.name;
    }
}

TEST(Commands, TheHelpNamesEachOrItsNoun) {
    const std::vector<Command> commands = all_commands();
    const auto help = cli::parse_words(program_line(commands), std::vector<std::string>{"--help"}, 80);
    const std::string& text = std::get<cli::Answer>(*help).text;
    for (const Command& command : commands) {
        const std::string word = command.name.substr(0, command.name.find(' '));
        const std::regex listed("\n  " + word + "  |(Groups of commands|Less often):[a-z \n]* " + word + "\\s");
        EXPECT_TRUE(std::regex_search(text, listed)) << command.name;
    }
}

// The first word decides which program runs a command.
TEST(Commands, AllVerbsOfANounAreInOneProgram) {
    const auto noun = [](const Command& command) { return command.name.substr(0, command.name.find(' ')); };
    const std::vector<Command> commands = all_commands();
    for (const Command& one : commands)
        for (const Command& other : commands)
            if (noun(one) == noun(other)) EXPECT_EQ(bool(one.run), bool(other.run)) << one.name << ", " << other.name;
}

}  // namespace
}  // namespace grapevine::apps

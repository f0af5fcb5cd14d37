#include <fstream>
#include <regex>
#include <set>
#include <sstream>
#include "host/control/control_request.hpp"
#include "host/control/node_control_testing.hpp"
#include "host/stack/modules.hpp"

namespace grapevine::host {

namespace {

class Operations : public ControlledNode {
protected:
    services::CallResult call(std::string_view name, std::string_view arguments) {
        std::optional<services::CallResult> result;
        control_->call(name, arguments, [&](services::CallResult given) { result = std::move(given); });
        EXPECT_FALSE(result) << "only in a later turn";
        EXPECT_TRUE(io::run_until(runtime_, [&] { return result.has_value(); })) << name;
        return result.value_or(base::fail("no reply"));
    }
};

TEST_F(Operations, RefuseBadRequestsByName) {
    ControlClient socket = client();
    const std::vector<std::pair<std::string, std::string>> bad = {
        {"", "not JSON"},
        {"{", "not JSON"},
        {R"({"op":"stats"})", "did you mean status?"},
        {R"({"op":"produce","name":"a","kind":"stream"})", "'kind' must be one of send, request"},
        {R"({"op":"produce","name":"a","rate":-1})", "'rate' must be a number up to"},
        {R"({"op":"purge","tenant":""})", "tenant"},
        {"[]", "must be a JSON object"},
        {"{\"op\":1}", "'op' must be a string"},
        {"{}", "'op' must be a string"},
        {R"({"op":"reboot"})", "unknown op 'reboot'"},
        {R"({"op":"admit"})", "'ticket' must be a string, and is missing"},
        {R"({"op":"admit","ticket":"revokeabc"})", "must begin with 'admit'"},
        {R"({"op":"trust","authority":"ab"})", "'authority': "},
        {R"({"op":"trust","authority":"ab","force":true})", "unknown argument 'force'"},
        {R"({"op":"distrust"})", "'authority' must be"},
        {R"({"op":"ls","all":true})", "unknown argument 'all'"},
        {R"({"op":"send","name":"x","payload_base64":"!"})", "'payload_base64' must be base64"},
        {R"({"op":"pub","topic":"a/*"})", "'*' is for patterns only"},
        {R"({"op":"sub","pattern":"a/**","from":"then"})", "'from' must be one of start, now"},
        {R"({"op":"topics","name":"x"})", "unknown argument 'name'"},
        {R"({"op":"ping"})", "'name' must be a string of 1 to 256 bytes"},
        {R"({"op":"ping","name":""})", "'name' must be a string of 1 to 256 bytes"},
        {R"({"op":"ping","name":")" + std::string(257, 'a') + "\"}", "'name' must be a string of 1 to 256 bytes"},
        {R"({"op":"why"})", "'name' must be a string of 1 to 256 bytes"},
        {R"({"op":"why","name":"a","deep":1})", "unknown argument 'deep'"},
        {R"({"op":"ls"}{"op":"ls"})", "not JSON"},
        {std::string(100, '[') + std::string(100, ']'), "not JSON"},
    };

    for (const auto& [line, rule] : bad) {
        ASSERT_TRUE(socket.send(line, std::chrono::seconds(1)));
        const auto answer = services::decode_control_answer("node", next_line(socket));
        ASSERT_FALSE(answer) << line;
        EXPECT_EQ(answer.error().code, base::ErrorCode::invalid);
        EXPECT_NE(answer.error().message.find(rule), std::string::npos) << answer.error().message;
    }
}

TEST_F(Operations, ReturnOnlyTheMembersThatTheyDeclare) {
    std::set<std::string_view> names;
    for (const services::Operation& operation : operations()) {
        EXPECT_TRUE(names.insert(operation.name).second) << operation.name;
        if (operation.name == "produce") continue;  // This node has no real LoadRunner.
        const bool has_name = std::ranges::count(operation.parameters, "name", &services::Parameter::name) > 0;
        const auto result =
            call(operation.name, has_name ? R"({"name":")" + host_->view().node().own_name() + "\"}" : "");
        for (const auto& member : result.value_or(boost::json::object()))
            EXPECT_TRUE(
                std::regex_search(std::string(operation.result), std::regex("\\b" + std::string(member.key()) + "\\b")))
                << operation.name << ": " << member.key();
    }
}

TEST_F(Operations, FailWithTheSameWordsForTheSocketAndTheApplication) {
    for (const services::Operation& operation : operations())
        for (const services::Parameter& parameter : operation.parameters) {
            const std::string member = '"' + std::string(parameter.name) + "\":null}";
            ControlClient socket = client();
            const auto answer = ask(socket, R"({"op":")" + std::string(operation.name) + "\"," + member);
            const auto result = call(operation.name, '{' + member);
            ASSERT_FALSE(result);
            EXPECT_EQ(answer.at("error").at("message").as_string(), result.error().message);
        }
}

// The codes in the table of docs/reference/health.md, with their severities: lines that begin with "| `".
std::set<std::string> documented() {
    std::ifstream file("docs/reference/health.md");
    std::set<std::string> rows;
    for (std::string line; std::getline(file, line);) {
        std::istringstream words(line);
        std::string bar, code, severity;
        words >> bar >> code >> bar >> severity;
        if (line.starts_with("| `")) rows.insert(code.substr(1, code.size() - 2) + " " + severity);
    }
    return rows;
}

TEST(HealthCodes, AreThoseOfTheDocumentation) {
    std::set<std::string> codes;
    for (const telemetry::HealthCode& code : stack::health_codes())
        EXPECT_TRUE(codes.insert(std::string(code.name) + " " + std::string(name(code.severity))).second);
    EXPECT_EQ(documented(), codes);
}

}  // namespace

}  // namespace grapevine::host

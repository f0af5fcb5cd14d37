#pragma once

// The list of named tests, from `grapevine test ls --json`. It is fetched once, on first use.

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "platform/loop/task.hpp"
#include "tools/supervisor/child_process.hpp"

namespace grapevine::apps {

class TestCatalogue {
public:
    static constexpr std::size_t kBytesMax = 256 * 1024;
    static constexpr std::size_t kTestsMax = 1000;
    static constexpr base::Duration kWithin = std::chrono::seconds(10);

    struct Test {
        std::string name;
        std::string summary;
        friend bool operator==(const Test&, const Test&) = default;
    };
    using Ready = std::function<void(const TestCatalogue& tests)>;

    TestCatalogue(io::Runtime& runtime, std::filesystem::path program, std::filesystem::path log);
    TestCatalogue(const TestCatalogue&) = delete;
    TestCatalogue& operator=(const TestCatalogue&) = delete;

    // Calls `ready` now or later, once.
    void ask(Ready ready);
    [[nodiscard]] const std::vector<Test>& tests() const { return tests_; }
    // Why there are no tests; empty if there are some.
    [[nodiscard]] const std::string& why_none() const { return why_none_; }

    // Parses one JSON object per line, skipping invalid lines and those without a valid test name.
    static std::vector<Test> decode(std::string_view text);

private:
    void settle(std::string why);

    io::Runtime& runtime_;
    std::filesystem::path program_;
    std::filesystem::path log_;
    bool is_known_ = false;
    std::unique_ptr<ChildProcess> process_;
    io::Task late_;
    std::string text_;
    std::vector<Ready> waiting_;
    std::vector<Test> tests_;
    std::string why_none_;
};

}  // namespace grapevine::apps

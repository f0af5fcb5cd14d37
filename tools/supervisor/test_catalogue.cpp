#include "tools/supervisor/test_catalogue.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"
#include "cli/shared/json_rows.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::apps {

TestCatalogue::TestCatalogue(io::Runtime& runtime, std::filesystem::path program, std::filesystem::path log)
    : runtime_(runtime), program_(std::move(program)), log_(std::move(log)) {}

std::vector<TestCatalogue::Test> TestCatalogue::decode(std::string_view text) {
    std::vector<Test> out;
    for (std::size_t begin = 0; begin < text.size() && out.size() < kTestsMax;) {
        const std::size_t end = std::min(text.find('\n', begin), text.size());
        const auto row = base::parse_json_object("test", text.substr(begin, end - begin));
        begin = end + 1;
        if (!row) continue;
        if (const auto name = wire::parse_name("name", text_in(*row, "name")))
            out.push_back({*name, text_in(*row, "summary")});
    }
    return out;
}

void TestCatalogue::ask(Ready ready) {
    if (is_known_) return ready(*this);
    waiting_.push_back(std::move(ready));
    if (process_) return;
    text_.clear();
    ChildProcess::Handlers handlers;
    handlers.on_output = [this](std::string_view text) {
        text_ += text.substr(0, kBytesMax - std::min(kBytesMax, text_.size()));
    };
    handlers.on_exit = [this](int status) {
        tests_ = decode(status == 0 ? std::string_view(text_) : std::string_view());
        settle(tests_.empty() ? "this version of grapevine has no named tests" : "");
    };
    auto process =
        ChildProcess::start(runtime_, {program_.string(), "test", "ls", "--json"}, log_, std::move(handlers));
    if (!process) return settle(process.error().message);
    process_ = std::move(*process);
    late_.after(runtime_, kWithin, {}, [this] { process_->signal(io::Signal::kill); });
}

void TestCatalogue::settle(std::string why) {
    late_.cancel();
    process_.reset();
    is_known_ = true;
    why_none_ = std::move(why);
    for (const Ready& ready : std::exchange(waiting_, {}))
        ready(*this);
}

}  // namespace grapevine::apps

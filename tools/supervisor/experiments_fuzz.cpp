// What a command says of itself line by line, and the list of named tests: any bytes are taken or left out.

#include <cstddef>
#include <cstdint>

#include <boost/json/serialize.hpp>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "tools/supervisor/experiments.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text = base::as_text({data, size});
    if (const auto event = apps::decode_experiment_event(text)) {
        const std::string line = boost::json::serialize(*event);
        GRAPEVINE_ASSERT(line.find('\n') == std::string::npos, "an event is one line");
        GRAPEVINE_ASSERT(event->at("event").as_string().size() <= 32, "its name is short");
    }
    const auto tests = apps::TestCatalogue::decode(text);
    GRAPEVINE_ASSERT(tests.size() <= apps::TestCatalogue::kTestsMax, "tests are bounded");
    for (const auto& test : tests)
        GRAPEVINE_ASSERT(!test.name.empty() && test.name.front() != '-', "a name is no option");
    return 0;
}

// A year of a closed mesh with tickets of a day, in the simulator (tools/sim/closed_year.hpp).
//   bench_closed_year [NODES [DAYS [SEED]]]
// The exit code is 1 if an honest node was shut out, or a removed one came back.

#include <cstdio>
#include <cstdlib>

#include "tools/sim/closed_year.hpp"

int main(int argc, char** argv) {
    grapevine::sim::ClosedYearConfig config;
    if (argc > 1) config.nodes = std::max<std::size_t>(4, std::strtoull(argv[1], nullptr, 10));
    if (argc > 2) config.days = std::strtoull(argv[2], nullptr, 10);
    if (argc > 3) config.seed = std::strtoull(argv[3], nullptr, 10);
    config.on_day = [&](std::size_t days) { std::fprintf(stderr, "day %zu of %zu\n", days, config.days); };
    const auto report = grapevine::sim::run_closed_year(config);
    for (const std::string& finding : report.findings)
        std::printf("%s\n", finding.c_str());
    const std::pair<const char*, std::uint64_t> rows[] = {
        {"findings", report.findings.size()},
        {"tickets taken", report.renewals},
        {"joins", report.joins},
        {"removals", report.removals},
        {"most records kept at a time", report.records_most},
        {"restarts", report.restarts},
        {"sleeps", report.sleeps},
        {"returns with an expired ticket", report.returns_after_expiry},
        {"hours without an issuer", report.hours_without_issuer}};
    for (const auto& [name, value] : rows)
        std::printf("%-32s %s\n", name, std::to_string(value).c_str());
    return report.findings.empty() ? 0 : 1;
}

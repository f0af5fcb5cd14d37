#include "tools/sim/hunt.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <ostream>
#include <sstream>

#include "base/encoding.hpp"
#include "tools/sim/hunters.hpp"
#include "tools/sim/toml_reader.hpp"

namespace grapevine::sim {

namespace {

constexpr const char* kTotalsFile = "totals.toml";
constexpr std::uint64_t kTotalMax = (std::uint64_t{1} << 62U);
constexpr double kYearMs = 365.25 * 86'400'000;
constexpr base::Duration kProgressEvery = std::chrono::minutes(1);  // When the output is not a terminal.

using Clock = std::chrono::steady_clock;  // style: allow clock, because a hunt has a real time; runs have their own.

class Hunt {
public:
    Hunt(const HuntCommand& command, std::ostream& out) : command_(command), out_(out) {}

    base::Status begin() {
        std::error_code error;
        std::filesystem::create_directories(command_.folder, error);
        if (error) return base::fail(command_.folder + ": " + error.message());
        const auto before = read_totals();
        if (!before) return tl::unexpected(before.error());
        first_ = command_.first_seed.value_or(before->next_seed);
        own_.next_seed = first_;
        kept_at_ = shown_at_ = Clock::now();
        end_ = command_.time ? Clock::now() + *command_.time : Clock::time_point::max();
        return keep_totals();  // Detects an unwritable folder early.
    }

    base::Status run() {
        Hunters hunters(command_, first_, end_);
        if (!hunters.failure().empty()) return base::fail("a hunt " + hunters.failure());
        while (hunters.wait([this](const Catch& one) { take(one); })) {
            if (command_.is_interrupted && command_.is_interrupted()) break;
            show_progress();
            if (Clock::now() - kept_at_ < kTotalsEvery) continue;
            if (auto status = keep_totals(); !status) return status;
        }
        return keep_totals();
    }

    void print_end() {
        clear_line();
        if (command_.output == Output::json) {
            out_ << "{\"seeds\": " << own_.seeds << ", \"operations\": " << own_.operations
                 << ", \"faults\": " << own_.faults << ", \"failed\": " << own_.failed
                 << ", \"node_ms\": " << own_.node_ms << ", \"all\": {\"seeds\": " << all_.seeds
                 << ", \"operations\": " << all_.operations << ", \"faults\": " << all_.faults
                 << ", \"failed\": " << all_.failed << ", \"node_ms\": " << all_.node_ms << "}}\n"
                 << std::flush;
            return;
        }
        out_ << "this hunt  " << words(own_) << "\nall hunts  " << words(all_) << "\n" << std::flush;
    }

    [[nodiscard]] bool has_found() const { return own_.failed > 0; }

private:
    [[nodiscard]] std::string totals_path() const { return command_.folder + "/" + kTotalsFile; }

    [[nodiscard]] base::Result<HuntTotals> read_totals() const {
        const auto text = read_file("totals", totals_path());
        if (!text && text.error().code == base::ErrorCode::not_found) return HuntTotals{};
        return text ? parse_totals(*text, totals_path()) : tl::unexpected(text.error());
    }

    // Rereads the totals before adding to them, because another hunt may share the file.
    base::Status keep_totals() {
        auto totals = read_totals();
        if (!totals) return tl::unexpected(totals.error());
        totals->add(unkept_);
        const std::string fresh = totals_path() + ".new";
        {
            std::ofstream file(fresh, std::ios::binary);
            file << to_text(*totals) << std::flush;
            if (!file) return base::fail(fresh + ": cannot be written");
        }
        std::error_code error;
        std::filesystem::rename(fresh, totals_path(), error);
        if (error) return base::fail(totals_path() + ": " + error.message());
        all_ = *totals;
        unkept_ = {};
        kept_at_ = Clock::now();
        return {};
    }

    void take(const Catch& one) {
        own_.add(one.done);
        unkept_.add(one.done);
        if (one.text.empty()) return;
        clear_line();
        out_ << one.text << std::flush;
    }

    void show_progress() {
        if (command_.output == Output::json) return;
        const auto every = command_.is_terminal ? std::chrono::seconds(1) : kProgressEvery;
        if (Clock::now() - shown_at_ < every) return;
        shown_at_ = Clock::now();
        clear_line();
        out_ << words(own_) << (command_.is_terminal ? "" : "\n") << std::flush;
        is_line_open_ = command_.is_terminal;
    }

    void clear_line() {
        if (std::exchange(is_line_open_, false)) out_ << "\r\033[K";
    }

    [[nodiscard]] static std::string words(const HuntTotals& totals) {
        std::ostringstream text;
        text << totals.seeds << " seeds, " << totals.operations << " operations, " << totals.faults << " faults, "
             << std::setprecision(3) << static_cast<double>(totals.node_ms) / kYearMs << " node-years: "
             << (totals.failed == 0 ? "nothing found" : std::to_string(totals.failed) + " seeds failed");
        return text.str();
    }

    const HuntCommand& command_;
    std::ostream& out_;
    std::uint64_t first_ = 1;
    HuntTotals own_, unkept_, all_;
    Clock::time_point end_, kept_at_, shown_at_;
    bool is_line_open_ = false;
};

}  // namespace

void HuntTotals::add(const HuntTotals& more) {
    seeds += more.seeds;
    operations += more.operations;
    faults += more.faults;
    failed += more.failed;
    node_ms += more.node_ms;
    next_seed = std::max(next_seed, more.next_seed);
}

std::string to_text(const HuntTotals& totals) {
    return "seeds = " + std::to_string(totals.seeds) + "\noperations = " + std::to_string(totals.operations) +
           "\nfaults = " + std::to_string(totals.faults) + "\nfailed = " + std::to_string(totals.failed) +
           "\nnode-ms = " + std::to_string(totals.node_ms) + "\nnext-seed = " + std::to_string(totals.next_seed) + "\n";
}

base::Result<HuntTotals> parse_totals(std::string_view text, std::string_view source) {
    const auto root = parse_toml(text, source);
    if (!root) return tl::unexpected(root.error());
    base::Status status;
    TomlReader reader(*root, source, "", status);
    const auto number = [&](std::string_view key) { return reader.integer(key, 0, kTotalMax).value_or(0); };
    HuntTotals totals;
    totals.seeds = number("seeds");
    totals.operations = number("operations");
    totals.faults = number("faults");
    totals.failed = number("failed");
    totals.node_ms = number("node-ms");
    totals.next_seed = number("next-seed");
    reader.finish();
    if (!status) return tl::unexpected(status.error());
    return totals;
}

int run_hunt(const HuntCommand& command, std::ostream& out, std::ostream& err) {
    Hunt hunt(command, out);
    base::Status status = hunt.begin();
    if (status) {
        status = hunt.run();
        hunt.print_end();
    }
    if (!status) err << "grapevine: --out: " << status.error().message << "\n";
    return status && !hunt.has_found() ? 0 : 1;
}

}  // namespace grapevine::sim

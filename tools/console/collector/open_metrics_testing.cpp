#include "tools/console/collector/open_metrics_testing.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <map>
#include <optional>
#include <regex>
#include <set>
#include <utility>
#include <vector>

namespace grapevine::console {
namespace {

using Suffixes = std::vector<std::string>;

const std::map<std::string, Suffixes> kTypes{
    {"counter", {"_total", "_created"}}, {"gauge", {""}}, {"histogram", {"_bucket", "_count", "_sum", "_created"}}};

class Reader {
public:
    // What is wrong with the line, or nothing.
    std::string read(const std::string& line) {
        static const std::regex kMeta(R"(# (TYPE|HELP) ([a-zA-Z_:][a-zA-Z0-9_:]*) (.*))");
        static const std::regex kSample(R"(([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+))");
        std::smatch found;
        if (std::regex_match(line, found, kMeta))
            return found[1] == "TYPE" ? begin(found[2], found[3]) : help(found[2]);
        return std::regex_match(line, found, kSample) ? sample(found[1], found[2], found[3])
                                                      : "neither sample nor TYPE";
    }
    // What the family that ends here lacks.
    std::string finish() {
        for (const auto& [labels, bucket] : buckets_)
            if (!bucket.ended || bucket.last != counts_[labels]) return "buckets do not end with +Inf and the count";
        buckets_.clear();
        counts_.clear();
        samples_.clear();
        return {};
    }

private:
    struct Bucket {
        double bound = -HUGE_VAL;
        double last = 0;
        bool ended = false;
    };

    std::string begin(const std::string& name, const std::string& type) {
        if (auto fault = finish(); !fault.empty()) return fault;
        if (!kTypes.contains(type)) return "unknown type";
        Suffixes all = kTypes.at(type);
        all.emplace_back();
        for (const std::string& suffix : std::set(all.begin(), all.end()))
            if (!names_.insert(name + suffix).second) return "the name is taken";
        family_ = name;
        type_ = type;
        helped_ = false;
        return {};
    }

    std::string help(const std::string& name) {
        return name != family_ || !samples_.empty() || std::exchange(helped_, true) ? "HELP at the wrong place" : "";
    }

    std::string sample(const std::string& name, const std::string& labels, const std::string& value) {
        const bool fits = name.starts_with(family_) && kTypes.contains(type_) &&
                          std::ranges::count(kTypes.at(type_), name.substr(family_.size())) == 1;
        if (!fits) return "no sample of the family above";
        if (!samples_.insert(name + "{" + labels).second) return "a sample twice";
        char* end = nullptr;
        const double number = std::strtod(value.c_str(), &end);
        if (*end != '\0' || (type_ != "gauge" && !(number >= 0))) return "a value that is no number, or below zero";
        return check_labels(name, labels, number);
    }

    std::string check_labels(const std::string& name, std::string rest, double number) {
        static const std::regex kLabel(R"re(([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\["\\n])*)"(,(?=.)|$))re");
        std::set<std::string> seen;
        std::string others;
        std::optional<std::string> bound;
        std::smatch found;
        while (!rest.empty()) {
            if (!std::regex_search(rest, found, kLabel, std::regex_constants::match_continuous))
                return "a label that is none: " + rest;
            if (!seen.insert(found[1]).second) return "a label twice";
            if (found[1] == "le")
                bound = found[2];
            else
                others += found[1].str() + "=" + found[2].str() + ",";
            rest = found.suffix();
        }
        if (name == family_ + "_count") counts_[others] = number;
        return name == family_ + "_bucket" ? check_bucket(buckets_[others], bound, number) : std::string{};
    }

    static std::string check_bucket(Bucket& bucket, const std::optional<std::string>& bound, double number) {
        const double le = bound ? std::strtod(bound->c_str(), nullptr) : -HUGE_VAL;
        if (!(le > bucket.bound) || number < bucket.last) return "buckets that do not rise";
        bucket = {le, number, *bound == "+Inf"};
        return {};
    }

    std::set<std::string> names_;
    std::string family_, type_;
    bool helped_ = false;
    std::set<std::string> samples_;
    std::map<std::string, Bucket> buckets_;
    std::map<std::string, double> counts_;
};

}  // namespace

std::string open_metrics_fault(std::string_view text) {
    Reader reader;
    std::size_t number = 0;
    while (!text.empty()) {
        const std::size_t end = text.find('\n');
        const std::string line(text.substr(0, end));
        text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
        ++number;
        const bool last = line == "# EOF";
        const std::string fault = end == std::string_view::npos ? "no newline"
                                  : last                        ? reader.finish()
                                                                : reader.read(line);
        if (!fault.empty()) return "line " + std::to_string(number) + ": " + fault + ": " + line;
        if (last) return text.empty() ? "" : "something follows the end";
    }
    return "no end";
}

}  // namespace grapevine::console

#pragma once

// Writes metrics in the OpenMetrics 1.0 text format, which Prometheus reads.
//
// Rules
//  1. The samples of a family (one name) are written together, in whatever order they were added.
//  2. Anything that would make the text invalid is left out and counted: a name that collides with another family or
//     its suffixes ("_total"), a duplicate set of labels, or a histogram whose buckets do not match its bounds.
//  3. Invalid characters in names become "_". Label values are escaped.
//  4. There are at most kSamplesMax samples. A histogram counts as one.

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace grapevine::console {

class OpenMetrics {
public:
    static constexpr std::size_t kSamplesMax = 32'768;

    enum class Kind : std::uint8_t { counter, gauge, histogram };
    // A counter's name omits "_total". The help text comes from the first sample.
    struct Family {
        std::string_view name;
        Kind kind = Kind::gauge;
        std::string_view help;
    };
    // If a name repeats, the first label wins. Labels without a value are left out.
    using Labels = std::vector<std::pair<std::string, std::string>>;

    // Returns false if the sample was left out.
    bool add(const Family& family, const Labels& labels, double value);
    // There is one more bucket than bounds. Each counts the items up to and including its bound; the last has the rest.
    bool add_histogram(const Family& family, const Labels& labels, std::span<const double> bounds,
                       std::span<const std::uint64_t> buckets, double sum);

    // speak_for() sets the author of subsequent samples. Samples from others are dropped if the family is ours. Call
    // claim() to reserve a family whose samples we add later.
    enum class Author : std::uint8_t { us, others };
    void speak_for(Author author) { author_ = author; }
    void claim(const Family& family);
    // Counts samples that the caller skipped.
    void leave_out(std::uint64_t samples) { left_out_ += samples; }
    [[nodiscard]] std::uint64_t left_out() const { return left_out_; }
    [[nodiscard]] std::string text() const;

private:
    struct Lines {
        Kind kind = Kind::gauge;
        std::string help;
        Author author = Author::us;
        std::map<std::string, std::string> samples;  // Each sample's lines, keyed by its labels.
    };
    Lines* lines_of(const Family& family, const std::string& name);
    bool put(const Family& family, const std::string& name, const std::string& labels, std::string lines);

    std::map<std::string, Lines> families_;
    std::set<std::string> taken_;  // Sample names reserved by the families.
    std::size_t samples_ = 0;
    std::uint64_t left_out_ = 0;
    Author author_ = Author::us;
};

}  // namespace grapevine::console

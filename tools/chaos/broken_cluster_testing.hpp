#pragma once

// Wraps a cluster and breaks a part of it, so that faults do nothing or detectors see nothing. Tests use it to show
// that a trial can fail.

#include <map>
#include <stdexcept>

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

enum class Broken : std::uint8_t {
    nothing,
    faults,     // apply() says that it worked, and does nothing.
    detectors,  // Once something was applied, everybody says what they said before.
    questions,  // The same, and then asking throws.
};

class BrokenCluster final : public Cluster {
public:
    BrokenCluster(Cluster& cluster, Broken what) : cluster_(cluster), what_(what) {}

    [[nodiscard]] base::TimePoint now() const override { return cluster_.now(); }
    void wait(base::Duration duration) override { cluster_.wait(duration); }
    [[nodiscard]] std::vector<Node> nodes() override { return cluster_.nodes(); }
    [[nodiscard]] std::vector<std::string> relays() override { return cluster_.relays(); }
    base::Status apply(const Fault& fault) override {
        if (what_ == Broken::faults) return {};
        hurt_ = true;
        return cluster_.apply(fault);
    }
    base::Status revert() override {
        ++reverts;
        hurt_ = false;
        return cluster_.revert();
    }
    std::optional<View> ask(const std::string& node) override {
        if (hurt_ && what_ == Broken::questions) throw std::runtime_error("nobody can be asked");
        if (hurt_ && what_ == Broken::detectors) return views_[node];
        return views_[node] = cluster_.ask(node);
    }
    std::vector<Contact> contact(std::span<const Pair> pairs) override {
        std::vector<Contact> contacts = cluster_.contact(pairs);
        for (std::size_t i = 0; i < pairs.size(); ++i)
            if (hurt_ && what_ == Broken::detectors)
                contacts[i] = contacts_[pairs[i]];
            else
                contacts_[pairs[i]] = contacts[i];
        return contacts;
    }

    int reverts = 0;

private:
    Cluster& cluster_;
    Broken what_;
    bool hurt_ = false;
    std::map<std::string, std::optional<View>> views_;
    std::map<Pair, Contact> contacts_;
};

}  // namespace grapevine::chaos

#pragma once

// A fake cluster without a network, which detects every fault after kNoticeTime and recovers after kHealTime. It is for
// testing the code that judges clusters.

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

inline constexpr base::Duration kNoticeTime = std::chrono::milliseconds(2500);
inline constexpr base::Duration kHealTime = std::chrono::milliseconds(700);
inline constexpr base::Duration kIdealRoundTrip = std::chrono::milliseconds(4);

class IdealCluster final : public Cluster {
public:
    // Two meshes, of five and four nodes, and two relays.
    IdealCluster() {
        for (const char* name : {"mesh1.broker.aa0001", "mesh1.broker.aa0002", "mesh1.compute.aa0003",
                                 "mesh1.gateway.aa0004", "mesh1.registry.aa0005", "mesh2.broker.bb0001",
                                 "mesh2.broker.bb0002", "mesh2.gateway.bb0003", "mesh2.registry.bb0004"}) {
            const std::string text = name;
            truth.push_back({text, text.substr(0, 5), text.substr(6, text.rfind('.') - 6), true, true});
        }
    }

    [[nodiscard]] base::TimePoint now() const override { return now_; }
    void wait(base::Duration duration) override { now_ += duration; }
    [[nodiscard]] std::vector<Node> nodes() override { return truth; }
    [[nodiscard]] std::vector<std::string> relays() override { return {"https://relay0/", "https://relay1/"}; }

    base::Status apply(const Fault& fault) override {
        if (refusal) return tl::unexpected(*refusal);
        applied.push_back(fault);
        faults_.push_back({fault, now_});
        if (is_down(fault))
            for (const std::string& target : fault.targets)
                node(target).is_running = false;
        return {};
    }
    base::Status revert() override {
        ++reverts;
        if (!faults_.empty()) reverted_ = std::exchange(faults_, {});
        reverted_at_ = now_;
        for (Node& one : truth)
            one.is_running = true;
        return {};
    }

    std::optional<View> ask(const std::string& name) override {
        const Node& self = node(name);
        if (!self.is_running) return std::nullopt;
        View view;
        for (const Node& other : truth) {
            if (other.mesh != self.mesh || is_unknown(name, other.name)) continue;
            Member member{other.name, 1, {"10.0.0.1:1", "https://relay0/"}, false};
            if (is_noticed(Evidence::restarted, other.name)) member.started = 2;
            if (is_noticed(Evidence::relay_left, "https://relay0/")) member.addresses.pop_back();
            view.members.push_back(std::move(member));
            const char* port = is_noticed(Evidence::moved, other.name) ? "2" : "1";
            if (other.name != name && other.is_running)
                view.neighbors.push_back({other.name, std::string("10.0.0.1:") + port});
        }
        if (is_noticed(Evidence::issue, name)) view.issues.emplace_back("network_file");
        if (distort) distort(name, view);
        return view;
    }

    std::vector<Contact> contact(std::span<const Pair> pairs) override {
        std::vector<Contact> contacts;
        base::Duration longest{};
        for (const auto& [from, to] : pairs) {
            Contact contact{node(from).is_running && node(to).is_running, kIdealRoundTrip, base::Duration{}};
            for (const auto& [fault, at] : faults_)
                if (is_hit(fault, to)) hurt(contact, fault, is_hit(fault, from));
            if (!contact.is_answered) contact.took = kContactMax;
            longest = std::max(longest, contact.took);
            contacts.push_back(contact);
        }
        now_ += longest;
        return contacts;
    }
    std::optional<Usage> usage(const std::string&) override { return Usage{7 << 20, std::chrono::milliseconds(3), 12}; }

    std::vector<Node> truth;
    std::vector<Fault> applied;
    int reverts = 0;
    std::optional<base::Error> refusal;                        // Of every fault.
    std::function<void(const std::string&, View&)> distort{};  // What nodes say.

private:
    using Applied = std::vector<std::pair<Fault, base::TimePoint>>;

    Node& node(const std::string& name) {
        return *std::find_if(truth.begin(), truth.end(), [&](const Node& one) { return one.name == name; });
    }
    static bool is_hit(const Fault& fault, const std::string& name) {
        return std::find(fault.targets.begin(), fault.targets.end(), name) != fault.targets.end();
    }
    static bool is_down(const Fault& fault) {
        return fault.primitive == Primitive::kill_node || fault.primitive == Primitive::burst_kill ||
               fault.primitive == Primitive::wedge_node;
    }
    // A bad link hurts what passes between both ends; a wrong clock is seen by everybody.
    static void hurt(Contact& contact, const Fault& fault, bool is_between) {
        if (fault.primitive == Primitive::clock_skew) contact.clock_ahead = fault.time(Parameter::offset);
        if (!is_between) return;
        if (fault.primitive == Primitive::partition_pair) contact.is_answered = false;
        if (fault.primitive == Primitive::slow_link) contact.took += 2 * fault.time(Parameter::delay);
        if (fault.primitive == Primitive::lossy_link) contact.took += std::chrono::milliseconds(60);
        if (fault.primitive == Primitive::flap_link) contact.took += fault.time(Parameter::down);
    }
    [[nodiscard]] bool is_noticed(Evidence evidence, const std::string& subject) const {
        return std::any_of(faults_.begin(), faults_.end(), [&](const auto& one) {
            return spec(one.first.primitive).evidence == evidence && is_hit(one.first, subject) &&
                   now_ - one.second >= kNoticeTime;
        });
    }
    [[nodiscard]] bool is_unknown(const std::string& observer, const std::string& subject) const {
        const auto parts = [&](const Fault& fault) {
            if (spec(fault.primitive).evidence != Evidence::gone) return false;
            const bool sides = spec(fault.primitive).observers == Observers::sides;
            return sides ? is_hit(fault, observer) != is_hit(fault, subject)
                         : is_hit(fault, subject) && observer != subject;
        };
        const auto is_lost = [&](const auto& one) { return parts(one.first) && now_ - one.second >= kNoticeTime; };
        const auto is_missed = [&](const auto& one) { return parts(one.first) && now_ - reverted_at_ < kHealTime; };
        return std::any_of(faults_.begin(), faults_.end(), is_lost) ||
               std::any_of(reverted_.begin(), reverted_.end(), is_missed);
    }

    base::TimePoint now_{std::chrono::hours(1)};
    Applied faults_, reverted_;
    base::TimePoint reverted_at_{};
};

}  // namespace grapevine::chaos

#pragma once

// What the surviving nodes must report while a fault is active, and whether they have.
//
// A fault is turned into a list of checks, each with an observer and a subject. A check compares what the observer
// reported before and after. It never sees the fault itself, so the same checks serve as the negative control.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

struct Check {
    std::string observer;
    std::string subject;  // A node, or a relay's URL.
    Evidence evidence = Evidence::gone;
    // The threshold: added latency for `slower`, lateness for `unsteady` (0 means a retransmission), offset for
    // `clock`.
    base::Duration at_least{};
};

// The URL of the relay that a member serves itself; empty if it serves none.
[[nodiscard]] std::string served_relay(const Member& member);

// The checks that the running nodes must pass for this fault. Empty if it has no targets.
[[nodiscard]] std::vector<Check> checks_for(const Fault& fault, const std::vector<Node>& nodes,
                                            const std::vector<std::pair<std::string, View>>& views);

// Whether the check needs contacts (test requests), rather than just a view.
[[nodiscard]] bool needs_contact(Evidence evidence);

inline constexpr std::size_t kContactsBefore = 10;  // Contacts used to measure the baseline.

// Evaluates one check from one observer's reports.
class Detector {
public:
    Detector(Check check, const View& before, const std::vector<Contact>& contacts_before);

    // Returns true once the evidence has been seen. `contact` is null if needs_contact() is false.
    bool look(const View& view, const Contact* contact);
    [[nodiscard]] const Check& check() const { return check_; }
    // A health issue that the observer did not have before; empty if there is none.
    [[nodiscard]] std::string new_issue(const View& view) const;
    [[nodiscard]] bool is_clock_off(const Contact& contact) const;

private:
    [[nodiscard]] bool is_evident(const View& view, const Contact* contact);
    [[nodiscard]] bool is_evident(const Contact& contact);
    [[nodiscard]] bool is_unsteady(const Contact& contact);
    [[nodiscard]] bool has_moved(const View& view, const Member* member) const;

    Check check_;
    std::optional<Member> member_before_;
    std::string address_before_;  // The subject's address before the fault, if it was a neighbour.
    std::set<std::string> issues_before_;
    base::Duration longest_before_{};
    base::Duration clock_before_{};
    std::size_t failed_ = 0;    // Consecutive failed contacts.
    std::size_t slow_ = 0;      // Consecutive slow contacts.
    std::size_t late_ = 0;      // Late contacts in total.
    std::uint32_t recent_ = 0;  // A bit for each of the last contacts: whether it was late.
    bool noticed_ = false;
};

// Whether the node cannot be queried while the fault is active, because it is down or receives nothing.
[[nodiscard]] bool is_silenced(const Fault& fault, const std::string& node);
// Whether `observer` may legitimately lose `subject`, from the start of the fault until recovery.
[[nodiscard]] bool may_lose(const Fault& fault, const std::string& observer, const std::string& subject);

}  // namespace grapevine::chaos

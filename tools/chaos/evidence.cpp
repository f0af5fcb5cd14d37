#include "tools/chaos/evidence.hpp"

#include <algorithm>
#include <bit>

namespace grapevine::chaos {

namespace {

using namespace std::chrono_literals;

// A delay this long suggests a retransmission, which takes at least the 25 ms that QUIC adds to every probe timeout. A
// busy machine delays answers too, but fewer than one in six.
constexpr base::Duration kRepeated = 20ms;
constexpr std::uint32_t kRecentContacts = 0xff'ffff;  // Bit mask for the last 24 contacts.
constexpr int kRecentLate = 4;
// Thresholds for treating a symptom as recurring or constant.
constexpr std::size_t kLateMin = 3;
constexpr std::size_t kInARow = 3;
// The smallest clock offset that counts. Anything less is within the measurement error.
constexpr base::Duration kClockMin = 100ms;

bool contains(const std::vector<std::string>& names, std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
}

const Member* find(const View& view, std::string_view name) {
    const auto it =
        std::find_if(view.members.begin(), view.members.end(), [&](const Member& one) { return one.name == name; });
    return it == view.members.end() ? nullptr : &*it;
}

std::string_view mesh_of(const std::vector<Node>& nodes, std::string_view name) {
    const auto it = std::find_if(nodes.begin(), nodes.end(), [&](const Node& one) { return one.name == name; });
    return it == nodes.end() ? std::string_view() : std::string_view(it->mesh);
}

base::Duration threshold(const Fault& fault, Evidence evidence) {
    if (evidence == Evidence::slower) return fault.time(Parameter::delay);  // Half of the added round-trip delay.
    if (evidence == Evidence::unsteady) return fault.time(Parameter::down) / 2;
    if (evidence != Evidence::clock) return {};
    const base::Duration offset = fault.time(Parameter::offset);
    return std::max(kClockMin, (offset < base::Duration::zero() ? -offset : offset) / 2);
}

// Returns an empty string if `name` is not a neighbour.
std::string address_of_neighbor(const View& view, std::string_view name) {
    const auto it =
        std::find_if(view.neighbors.begin(), view.neighbors.end(), [&](const auto& one) { return one.name == name; });
    return it == view.neighbors.end() ? std::string() : it->address;
}

bool has_address(const View& view, std::string_view node, std::string_view address) {
    const Member* member = find(view, node);
    return member != nullptr && contains(member->addresses, address);
}

}  // namespace

// The served relay is the one whose URL contains one of the member's own addresses.
std::string served_relay(const Member& member) {
    for (const std::string& url : member.addresses) {
        const std::size_t scheme = url.find("://");
        if (scheme == std::string::npos) continue;
        std::string place = url.substr(scheme + 3);
        if (place.ends_with('/')) place.pop_back();
        if (contains(member.addresses, place)) return url;
    }
    return {};
}

std::vector<Check> checks_for(const Fault& fault, const std::vector<Node>& nodes,
                              const std::vector<std::pair<std::string, View>>& views) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    std::vector<Check> out;
    const auto add = [&](const std::string& observer, const std::string& subject) {
        out.push_back({observer, subject, rules.evidence, threshold(fault, rules.evidence)});
    };
    if (rules.observers == Observers::clients) {
        for (const auto& [name, view] : views)
            for (const std::string& relay : fault.targets)
                if (has_address(view, name, relay) && served_relay(*find(view, name)) != relay) add(name, relay);
        return out;
    }
    if (rules.observers == Observers::neighbors) {
        for (const auto& [name, view] : views)
            for (const std::string& target : fault.targets)
                if (!address_of_neighbor(view, target).empty()) add(name, target);
        return out;
    }
    for (const std::string& target : fault.targets) {
        if (rules.observers == Observers::target) add(target, target);
        for (const Node& node : nodes) {
            if (!node.is_running || node.name == target || node.mesh != mesh_of(nodes, target)) continue;
            const bool is_hit = contains(fault.targets, node.name);
            if (rules.observers == Observers::others && !is_hit) add(node.name, target);
            if (rules.observers == Observers::ends && is_hit) add(node.name, target);
            if (rules.observers == Observers::sides && !is_hit) {
                add(node.name, target);
                add(target, node.name);
            }
        }
    }
    return out;
}

bool needs_contact(Evidence evidence) {
    switch (evidence) {
        case Evidence::unreachable:
        case Evidence::slower:
        case Evidence::unsteady:
        case Evidence::clock: return true;
        default: return false;
    }
}

Detector::Detector(Check check, const View& before, const std::vector<Contact>& contacts_before)
    : check_(std::move(check)), issues_before_(before.issues.begin(), before.issues.end()) {
    if (const Member* member = find(before, check_.subject)) member_before_ = *member;
    address_before_ = address_of_neighbor(before, check_.subject);
    for (const Contact& contact : contacts_before) {
        longest_before_ = std::max(longest_before_, contact.took);
        if (contact.clock_ahead) clock_before_ = *contact.clock_ahead;
    }
}

bool Detector::look(const View& view, const Contact* contact) {
    if (!noticed_) noticed_ = is_evident(view, contact);
    return noticed_;
}

std::string Detector::new_issue(const View& view) const {
    const auto it = std::ranges::find_if(view.issues, [&](const auto& one) { return !issues_before_.contains(one); });
    return it == view.issues.end() ? "" : *it;
}

bool Detector::is_clock_off(const Contact& contact) const {
    return contact.clock_ahead && std::chrono::abs(*contact.clock_ahead - clock_before_) >= check_.at_least;
}

bool Detector::is_evident(const View& view, const Contact* contact) {
    if (contact != nullptr) return is_evident(*contact);
    const Member* member = find(view, check_.subject);
    switch (check_.evidence) {
        case Evidence::gone: return member == nullptr;
        case Evidence::restarted:
            return member != nullptr && member_before_ && member->started != member_before_->started;
        case Evidence::moved: return has_moved(view, member);
        case Evidence::relay_left: return !has_address(view, check_.observer, check_.subject);
        case Evidence::issue: return !new_issue(view).empty();
        default: return false;
    }
}

bool Detector::is_evident(const Contact& contact) {
    const bool is_slow = !contact.is_answered || contact.took >= longest_before_ + check_.at_least;
    failed_ = contact.is_answered ? 0 : failed_ + 1;
    slow_ = is_slow ? slow_ + 1 : 0;
    switch (check_.evidence) {
        case Evidence::unreachable: return failed_ >= 2;
        case Evidence::slower: return slow_ >= kInARow;
        case Evidence::unsteady: return is_unsteady(contact);
        case Evidence::clock: return is_clock_off(contact);
        default: return false;
    }
}

// True if the subject's packets come from a new address, or the directory lists one. The latter covers two nodes behind
// NATs, where the observer's NAT drops packets from unknown addresses.
bool Detector::has_moved(const View& view, const Member* member) const {
    const std::string address = address_of_neighbor(view, check_.subject);
    if (!address.empty() && address != address_before_) return true;
    return member != nullptr && member_before_ &&
           std::any_of(member->addresses.begin(), member->addresses.end(),
                       [&](const auto& one) { return !contains(member_before_->addresses, one); });
}

bool Detector::is_unsteady(const Contact& contact) {
    const bool is_repetition = check_.at_least == base::Duration::zero();
    const base::Duration late = is_repetition ? longest_before_ * 2 + kRepeated : longest_before_ + check_.at_least;
    const bool is_late = !contact.is_answered || contact.took >= late;
    late_ += is_late ? 1 : 0;
    recent_ = (recent_ << 1U | (is_late ? 1U : 0U)) & kRecentContacts;
    return is_repetition ? std::popcount(recent_) >= kRecentLate : late_ >= kLateMin;
}

bool is_silenced(const Fault& fault, const std::string& node) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    const bool is_away = rules.evidence == Evidence::gone || rules.evidence == Evidence::restarted;
    return is_away && rules.observers != Observers::sides && contains(fault.targets, node);
}

bool may_lose(const Fault& fault, const std::string& observer, const std::string& subject) {
    const bool subject_hit = contains(fault.targets, subject);
    const bool observer_hit = contains(fault.targets, observer);
    switch (spec(fault.primitive).evidence) {
        case Evidence::gone:
        case Evidence::restarted:
        case Evidence::moved:  // Neighbours behind NATs drop packets from the new address.
            // Nodes on the same side of a partition must not lose each other.
            return spec(fault.primitive).observers == Observers::sides ? subject_hit != observer_hit
                                                                       : subject_hit || observer_hit;
        default: return false;
    }
}

}  // namespace grapevine::chaos

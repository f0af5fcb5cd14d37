#include "tools/chaos/trial.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "tools/chaos/evidence.hpp"
#include "tools/chaos/revert.hpp"
#include "tools/chaos/truth.hpp"

namespace grapevine::chaos {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kCalmMax = 60s;  // Time allowed to become consistent before a trial.
constexpr std::size_t kNamesMax = 5;      // Observers named in one message.
constexpr std::string_view kCancelled = "was interrupted";

std::vector<std::string> running(const std::vector<Node>& nodes) {
    std::vector<std::string> names;
    for (const Node& node : nodes)
        if (node.is_running) names.push_back(node.name);
    std::sort(names.begin(), names.end());
    return names;
}

std::string why_no_target(const Fault& fault) {
    const PrimitiveSpec& rules = spec(fault.primitive);
    return std::string(rules.name) + ": has no target: " +
           (rules.target == TargetKind::relay ? "no node serves a relay"
                                              : "no mesh has enough nodes for the targets and two observers");
}

class Trial {
public:
    Trial(Cluster& cluster, std::span<const Fault> faults, const TrialOptions& options)
        : cluster_(cluster),
          faults_(faults),
          options_(options),
          observer_(options.observer != nullptr ? *options.observer : nobody_) {}

    TrialResult run() {
        if (std::string why = unfit(); !why.empty()) return end(Verdict::skipped, std::move(why));
        const std::string wrong = wrong_after(cluster_, kCalmMax, options_.look_every, options_.is_cancelled);
        if (is_cancelled()) return end(Verdict::skipped, std::string(kCancelled));
        if (!wrong.empty()) return end(Verdict::not_healed, "the cluster was unhealthy before any fault: " + wrong);
        prepare();
        if (detectors_.empty() && spec(faults_.front().primitive).evidence == Evidence::clock)
            return end(Verdict::skipped, "nodes compare clocks only while they record traces, as with a console");
        if (detectors_.empty()) return end(Verdict::skipped, "no node could observe this fault");
        Revert revert(cluster_);
        if (options_.injection == Injection::apply)
            for (const Fault& fault : faults_)
                if (const auto status = cluster_.apply(fault); !status)
                    return end(Verdict::skipped, status.error().message);
        observer_.on_applied(faults_, options_.injection);
        watch();
        heal(revert);
        return std::move(result_);
    }

private:
    struct Watched {
        Detector detector;
        Primitive primitive;
        std::optional<base::Duration> after{};
        bool was_overloaded = false;  // The observer reported that it was overloaded.
    };
    static base::Duration limit_of(const Watched& watched) { return spec(watched.primitive).notice.within; }
    static bool is_in_time(const Watched& watched) { return watched.after && *watched.after <= limit_of(watched); }
    static Notice notice_of(const Watched& watched) {
        const Check& check = watched.detector.check();
        return {check.observer, check.subject, watched.primitive, watched.after};
    }

    TrialResult end(Verdict verdict, std::string why) {
        judge(verdict, std::move(why));
        result_.running_after = running(cluster_.nodes());
        return std::move(result_);
    }
    // Keeps only the first verdict.
    void judge(Verdict verdict, std::string why) {
        if (is_judged_) return;
        is_judged_ = true;
        result_.verdict = verdict;
        result_.why = std::move(why);
    }

    std::string unfit();
    void prepare();
    void watch();
    void look();
    void heal(Revert& revert);
    void check_losses(const Views& views);
    [[nodiscard]] std::string false_loss(const Views& views, const std::vector<Node>& nodes);
    [[nodiscard]] bool may_be_lost(const std::string& observer, const std::string& subject) const;
    [[nodiscard]] bool is_silent(const std::string& node, const Fault* but = nullptr) const;
    [[nodiscard]] std::string late() const;
    [[nodiscard]] std::string lasting_sign();
    [[nodiscard]] bool is_cancelled() const { return options_.is_cancelled && options_.is_cancelled(); }

    Cluster& cluster_;
    std::span<const Fault> faults_;
    const TrialOptions& options_;
    TrialObserver nobody_;
    TrialObserver& observer_;
    std::vector<Node> nodes_;  // The nodes before the fault.
    std::map<std::string, std::multiset<std::string>> declared_dead_before_;
    std::vector<Watched> detectors_;
    std::vector<std::string> nearby_;
    base::TimePoint began_{};
    bool is_judged_ = false;
    std::string overloaded_;  // The observers that missed the limit, if all of them were overloaded.
    TrialResult result_;
};

// Returns the reason why the trial cannot run, or an empty string.
std::string Trial::unfit() {
    nodes_ = cluster_.nodes();
    result_.running_before = running(nodes_);
    const std::vector<std::string> relays = cluster_.relays();
    for (const Fault& fault : faults_) {
        if (fault.targets.empty()) return why_no_target(fault);
        for (const std::string& target : fault.targets) {
            if (spec(fault.primitive).target == TargetKind::relay) {
                if (std::find(relays.begin(), relays.end(), target) == relays.end()) return target + ": no such relay";
                continue;
            }
            const auto node =
                std::find_if(nodes_.begin(), nodes_.end(), [&](const Node& n) { return n.name == target; });
            if (node == nodes_.end()) return target + ": no such node";
            if (!node->is_running) return target + ": does not run";
            if (!node->accepts_faults) return target + ": was started without permission for faults";
            nearby_.push_back(target);
        }
    }
    return faults_.empty() ? "no fault was named" : "";
}

bool Trial::is_silent(const std::string& node, const Fault* but) const {
    return std::any_of(faults_.begin(), faults_.end(),
                       [&](const Fault& fault) { return &fault != but && is_silenced(fault, node); });
}

bool Trial::may_be_lost(const std::string& observer, const std::string& subject) const {
    if (options_.injection == Injection::nothing) return false;
    return std::any_of(faults_.begin(), faults_.end(),
                       [&](const Fault& fault) { return may_lose(fault, observer, subject); });
}

void Trial::prepare() {
    const Views views = ask_all(cluster_, nodes_);
    for (const auto& [name, view] : views)
        declared_dead_before_[name] = {view.declared_dead.begin(), view.declared_dead.end()};
    std::vector<Check> asked;
    std::vector<Primitive> about;
    for (const Fault& fault : faults_)
        for (Check& check : checks_for(fault, nodes_, {views.begin(), views.end()})) {
            if (is_silent(check.observer, &fault) || !views.contains(check.observer)) continue;
            asked.push_back(std::move(check));
            about.push_back(fault.primitive);
        }
    std::vector<Pair> pairs;
    for (const Check& check : asked)
        if (needs_contact(check.evidence)) pairs.emplace_back(check.observer, check.subject);
    std::map<Pair, std::vector<Contact>> usual;
    if (!pairs.empty()) (void)cluster_.contact(pairs);  // Warm up, since the first contact also connects.
    for (std::size_t round = 0; round < kContactsBefore && !pairs.empty(); ++round) {
        const std::vector<Contact> contacts = cluster_.contact(pairs);
        for (std::size_t i = 0; i < contacts.size(); ++i)
            usual[pairs[i]].push_back(contacts[i]);
    }
    for (std::size_t i = 0; i < asked.size(); ++i) {
        const Pair pair{asked[i].observer, asked[i].subject};
        // A node that records no traces, such as the console's, does not compare clocks.
        const auto has_clock = [](const Contact& contact) { return contact.clock_ahead.has_value(); };
        if (asked[i].evidence == Evidence::clock && std::ranges::none_of(usual[pair], has_clock)) continue;
        const View& view = views.at(asked[i].observer);
        detectors_.push_back({Detector(std::move(asked[i]), view, usual[pair]), about[i], {}});
    }
}

// Something else may have stopped a node, so a loss is checked against the nodes that are running now.
void Trial::check_losses(const Views& views) {
    if (false_loss(views, nodes_).empty()) return;
    if (std::string loss = false_loss(views, cluster_.nodes()); !loss.empty())
        judge(Verdict::noticed_falsely, std::move(loss));
}

std::string Trial::false_loss(const Views& views, const std::vector<Node>& nodes) {
    std::map<std::string, std::string> meshes;
    for (const Node& node : nodes_)
        if (node.is_running) meshes[node.name] = node.mesh;
    for (const auto& [observer, view] : views) {
        std::set<std::string> listed;
        for (const Member& member : view.members)
            listed.insert(member.name);
        for (const Node& node : nodes) {
            if (!node.is_running || !meshes.contains(node.name) || node.mesh != meshes[observer]) continue;
            if (may_be_lost(observer, node.name)) continue;
            const auto times =
                static_cast<std::size_t>(std::count(view.declared_dead.begin(), view.declared_dead.end(), node.name));
            if (times > declared_dead_before_[observer].count(node.name))
                return observer + " declared " + node.name + " dead, which runs";
            if (!listed.contains(node.name)) return observer + " does not list " + node.name + ", which runs";
        }
    }
    return "";
}

void Trial::look() {
    Views views;
    for (const Node& node : nodes_)
        if (node.is_running && (options_.injection == Injection::nothing || !is_silent(node.name)))
            if (auto view = cluster_.ask(node.name)) views.emplace(node.name, std::move(*view));
    check_losses(views);
    std::vector<Pair> pairs;
    std::vector<Watched*> asking;
    const auto note = [&](Watched& watched, const View& view, const Contact* contact) {
        if (watched.after || !watched.detector.look(view, contact)) return;
        watched.after = cluster_.now() - began_;
        observer_.on_noticed(notice_of(watched));
    };
    for (Watched& watched : detectors_) {
        const Check& check = watched.detector.check();
        const auto view = views.find(check.observer);
        if (view == views.end()) continue;
        if (std::ranges::count(view->second.issues, "overloaded") > 0) watched.was_overloaded = true;
        if (watched.after) continue;
        if (!needs_contact(check.evidence)) {
            note(watched, view->second, nullptr);
            continue;
        }
        pairs.emplace_back(check.observer, check.subject);
        asking.push_back(&watched);
    }
    if (pairs.empty()) return;
    const std::vector<Contact> contacts = cluster_.contact(pairs);
    if (is_cancelled()) return;  // The queried nodes may not have had time to answer.
    for (std::size_t i = 0; i < contacts.size(); ++i)
        note(*asking[i], views.at(pairs[i].first), &contacts[i]);
}

// Names the nodes that have not noticed the fault in time.
std::string Trial::late() const {
    std::string names;
    std::size_t count = 0;
    for (const Watched& watched : detectors_) {
        if (is_in_time(watched)) continue;
        const Check& check = watched.detector.check();
        if (++count <= kNamesMax) names += (names.empty() ? "" : ", ") + check.observer + " (of " + check.subject + ")";
    }
    if (count > kNamesMax) names += " and " + std::to_string(count - kNamesMax) + " more";
    return names;
}

void Trial::watch() {
    began_ = cluster_.now();
    const auto has_time = [&](const Watched& one) { return cluster_.now() - began_ <= limit_of(one); };
    const auto is_over = [&] {
        return is_judged_ || is_cancelled() || std::ranges::none_of(detectors_, has_time) ||
               (options_.injection == Injection::apply &&
                std::all_of(detectors_.begin(), detectors_.end(), [](const Watched& one) { return one.after; }));
    };
    do {
        cluster_.wait(options_.look_every);
        look();
    } while (!is_over());
    if (is_cancelled()) judge(Verdict::skipped, std::string(kCancelled));
    for (const Watched& watched : detectors_) {
        const Check& check = watched.detector.check();
        result_.notices.push_back(notice_of(watched));
        if (options_.injection == Injection::nothing && watched.after)
            judge(Verdict::noticed_falsely,
                  check.observer + " detected a fault at " + check.subject + ", but none was injected");
    }
    const std::string names = options_.injection == Injection::apply ? late() : "";
    if (names.empty()) return;
    const auto is_excused = [](const Watched& one) {
        return is_in_time(one) || (one.was_overloaded && spec(one.primitive).evidence == Evidence::gone);
    };
    if (std::ranges::all_of(detectors_, is_excused))
        overloaded_ = names;
    else
        judge(Verdict::not_noticed, names);
}

// Reports a health issue or clock offset that outlasts its fault. The directory checks would not detect that.
std::string Trial::lasting_sign() {
    for (const Watched& watched : detectors_) {
        const Check& check = watched.detector.check();
        const auto view = check.evidence == Evidence::issue ? cluster_.ask(check.observer) : std::nullopt;
        if (const std::string issue = view ? watched.detector.new_issue(*view) : ""; !issue.empty())
            return check.observer + " still has the issue " + issue;
        if (check.evidence != Evidence::clock) continue;
        const Pair pair{check.observer, check.subject};
        if (watched.detector.is_clock_off(cluster_.contact(std::span(&pair, 1)).front()))
            return check.observer + " still sees a wrong clock at " + check.subject;
    }
    return "";
}

void Trial::heal(Revert& revert) {
    base::Duration limit{};
    for (const Fault& fault : faults_)
        limit = std::max(limit, spec(fault.primitive).heal.within);
    base::Status undone = tl::unexpected(base::Error{});
    std::string hindrance;  // Why the fault could not be ended at first.
    const auto look_again = [&]() -> std::string {
        if (!undone) {
            undone = revert.now();
            if (!undone && hindrance.empty()) hindrance = undone.error().message;
            if (!undone) return undone.error().message;
            observer_.on_reverted();
        }
        std::string wrong = crashed_since(cluster_, nodes_, faults_);
        if (wrong.empty()) wrong = lasting_sign();
        return wrong.empty() ? wrong_in(cluster_, nearby_) : wrong;
    };
    const base::TimePoint reverted = cluster_.now();
    std::string wrong = look_again();
    while (!wrong.empty() && cluster_.now() - reverted <= limit && !running(cluster_.nodes()).empty()) {
        cluster_.wait(options_.look_every);
        wrong = look_again();
    }
    if (wrong.empty()) {
        result_.healed_after = cluster_.now() - reverted;
        observer_.on_healed(*result_.healed_after);
    } else if (std::string crash = crashed_since(cluster_, nodes_, faults_); !crash.empty()) {
        is_judged_ = false;  // The crash explains any earlier failure, so it replaces the verdict.
        judge(Verdict::not_healed, std::move(crash));
    } else {
        judge(Verdict::not_healed, wrong);
    }
    const std::vector<Node> nodes = cluster_.nodes();
    if (!wrong.empty() && !hindrance.empty() && result_.why != hindrance && !running(nodes).empty())
        result_.why += "; the fault could not be ended in time: " + hindrance;
    if (!is_judged_) check_losses(ask_all(cluster_, nodes));
    result_.running_after = running(nodes);
    if (!overloaded_.empty()) judge(Verdict::inconclusive, "overloaded, and did not notice in time: " + overloaded_);
    judge(Verdict::passed, "");
}

}  // namespace

std::string_view name(Verdict verdict) {
    constexpr std::array<std::string_view, 6> kNames{"passed",     "not noticed", "noticed falsely",
                                                     "not healed", "skipped",     "inconclusive"};
    return kNames[static_cast<std::size_t>(verdict)];
}

std::optional<base::Duration> TrialResult::noticed_after() const {
    std::optional<base::Duration> last;
    for (const Notice& notice : notices) {
        if (!notice.after) return std::nullopt;
        last = std::max(last.value_or(base::Duration{}), *notice.after);
    }
    return last;
}

TrialResult run_trial(Cluster& cluster, std::span<const Fault> faults, const TrialOptions& options) {
    return Trial(cluster, faults, options).run();
}

}  // namespace grapevine::chaos

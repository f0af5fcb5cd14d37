#include "cli/shared/event_text.hpp"

#include <array>

#include "base/encoding.hpp"
#include "cli/shared/json_rows.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

struct Word {
    std::string_view event;
    std::string_view words;
};

constexpr std::array<Word, 6> kPlainWords{{{"joined", "joined"},
                                           {"left", "left"},
                                           {"stale", "went stale"},
                                           {"expelled", "was expelled from the directory"},
                                           {"mesh_appeared", "appeared"},
                                           {"mesh_gone", "is gone"}}};
constexpr std::array<std::string_view, 3> kLeftOut{"updated", "neighbor_up", "neighbor_down"};

std::string asked_words(const object& event) {
    const std::string asked = text_in(event, "asked");
    return asked == "kill" ? " is killed" : asked == "restart" ? " is restarted" : " is stopped";
}

std::string process_of(const object& event) {
    return ", process " + std::to_string(number_in(event, "pid"));
}

std::string accusers_of(const object& event, const NameOf& name_of) {
    std::string out;
    for (const std::string& id : texts_in(event, "accusers"))
        out += (out.empty() ? ", accused by " : ", ") + name_of(id);
    return out;
}

// The event's subject: a node's name or id, a mesh, or a ledger kind.
std::string subject_of(const object& event, const NameOf& name_of) {
    const std::string name = text_in(event, "name");
    if (!name.empty()) return base::printable(name);
    for (const std::string_view member : {"mesh", "kind"}) {
        const std::string text = text_in(event, member);
        if (!text.empty()) return std::string(member) + " " + base::printable(text);
    }
    const std::string id = text_in(event, "id");
    return id.empty() ? std::string{} : name_of(id);
}

std::string spaced(std::string_view name) {
    std::string out(name);
    for (char& c : out)
        c = c == '_' ? ' ' : c;
    return base::printable(out);
}

// Describes the start, end and faults of an experiment. The nodes report detections themselves.
std::string experiment_words(const object& event) {
    const object* run = object_in(event, "run");
    const object* news = object_in(event, "news");
    if (run == nullptr) return {};
    const std::string command = base::printable(text_in(*run, "command"), 400);
    if (news == nullptr)
        return text_in(*run, "state") == "ended" ? command + " ended: " + base::printable(text_in(*run, "outcome"))
                                                 : "";
    const std::string kind = text_in(*news, "event");
    if (kind == "begun") return command + " begins";
    if (kind == "applied") {
        std::string faults;
        for (const std::string& fault : texts_in(*news, "faults"))
            faults += (faults.empty() ? "" : " + ") + base::printable(fault, 400);
        return flag_in(*news, "control") ? "control run, without injecting " + faults : "fault: " + faults;
    }
    return kind == "reverted" ? "the fault is reverted" : "";
}

}  // namespace

std::string supervisor_event_text(const object& event) {
    const std::string kind = text_in(event, "event");
    if (kind == "experiment") return experiment_words(event);
    const std::string name = base::printable(text_in(event, "name"));
    if (kind == "spawn") return name + " is started" + process_of(event);
    if (kind == "restart") return name + " is started again" + process_of(event);
    if (kind == "ready") return name + " is ready" + process_of(event);
    if (kind == "stopping") return name + asked_words(event);
    if (kind == "ended") return name + " ended, " + base::printable(text_in(event, "how"), 400);
    return name + (kind == "resumed" ? " goes on" : " is " + spaced(kind));
}

std::string node_event_text(const object& event, const NameOf& name_of) {
    const std::string kind = text_in(event, "event");
    for (const std::string_view left_out : kLeftOut)
        if (kind == left_out) return {};
    const std::string subject = subject_of(event, name_of);
    for (const Word& word : kPlainWords)
        if (kind == word.event) return subject + " " + std::string(word.words) + accusers_of(event, name_of);
    if (kind == "died") return subject + " died" + accusers_of(event, name_of);
    if (kind == "suspected" || kind == "refuted") {
        return kind == "refuted" ? subject + " refuted a suspicion"
                                 : subject + " is suspected by " + name_of(text_in(event, "accuser")) + ": " +
                                       spaced(text_in(event, "reason"));
    }
    if (kind == "issue_began" || kind == "issue_ended") {
        return (kind == "issue_ended" ? "over: " : text_in(event, "severity") + ": ") +
               base::printable(text_in(event, "text"), 400);
    }
    const std::string text = text_in(event, "text") + text_in(event, "invariant") + text_in(event, "reason");
    return spaced(kind) + (subject.empty() ? "" : ": " + subject) +
           (text.empty() ? "" : ": " + base::printable(text, 400));
}

}  // namespace grapevine::apps

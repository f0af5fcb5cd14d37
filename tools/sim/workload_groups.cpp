// Each mesh of a workload has one consumer group. Every event is acknowledged in it, or becomes a dead letter.

#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kGroupSettledWithin = 4min, kAckWait = 5s;

bool is_poison(const PublishedEvent& event) {
    return event.size % 16 == 7;
}

// A slow job waits for a slot or holds one, and one that hangs outlasts its time once.
base::Duration duration_of(const PublishedEvent& event, std::uint64_t attempt) {
    if (event.size % 16 == 3 && attempt == 1) return kAckWait + 1s;
    return event.size % 8 == 1 ? 1500ms : 0ms;
}

}  // namespace

void Workload::toggle_consumer(std::size_t node) {
    services::Topics& service = owner_.services(node).topics;
    if (const auto before = std::exchange(app(node).consumer, {})) return service.unsubscribe(*before, now());
    if (const auto id = service.join({members_[node].mesh, "test/any", {}, 4, kAckWait, 2}, now()))
        app(node).consumer = *id;
}

void Workload::consume(std::size_t node) {
    services::Topics& service = owner_.services(node).topics;
    while (const auto item = app(node).consumer ? service.next(*app(node).consumer) : std::nullopt) {
        if (const auto* end = std::get_if<services::topics::Complaint>(&*item); end != nullptr && end->fatal)
            toggle_consumer(node);
        const auto* event = std::get_if<services::topics::Event>(&*item);
        if (event == nullptr) continue;
        const auto known = published_.find({event->log->publisher, event->position});
        const bool is_true = known != published_.end() && event->content.payload.size() == known->second.size &&
                             is_pattern(known->second.content, event->content.payload);
        if (!is_true && std::ranges::none_of(members_, &Member::lies))  // A consumer believes its keeper.
            judge_.find(to_text(life(node)) + " consumes an event that was not published");
        const bool fails = is_true && is_poison(known->second);
        const auto done = is_true && !fails ? std::optional(known->first) : std::nullopt;
        const auto finish = [this, node, consumer = *app(node).consumer, receipt = event->receipt, done, fails] {
            if (app(node).consumer != consumer) return;
            if (done) settled_[members_[node].mesh][*done] = now();
            owner_.services(node).topics.settle(
                consumer, receipt, fails ? wire::GroupOutcome::failed : wire::GroupOutcome::done, "poison", now());
        };
        const base::Duration takes = is_true ? duration_of(known->second, event->attempt) : 0s;
        takes == 0s ? finish() : later(takes, node, finish);
    }
}

// After either change the group begins at the oldest event, so it owes all events again. Those that it settles before
// the answer comes may be settled before the change or after it.
bool Workload::change_group(std::size_t node, wire::GroupAction action) {
    const std::string& mesh = members_[node].mesh;
    const std::size_t keeper = first_of(mesh);
    const auto on_answer = [this, mesh, began = now()](const services::topics::GroupReport& report) {
        if (report.answers.begin()->second.verdict == wire::GroupVerdict::accepted)
            std::erase_if(settled_[mesh], [&](const auto& entry) { return entry.second < began; });
    };
    services::Topics& service = owner_.services(node).topics;
    return members_[keeper].is_keeper &&
           service.inquire({{action, "test/any", mesh}, world_.id(keeper), on_answer}, now());
}

std::string operation::change_group(Workload& w, std::size_t node, base::Rng& rng) {
    const bool deletes = rng.chance(0.3);
    if (!w.change_group(node, deletes ? wire::GroupAction::remove : wire::GroupAction::rewind)) return "";
    return deletes ? "deletes it" : "rewinds it";
}

bool Workload::note_dead_letter(const services::topics::Event& event) {
    constexpr std::string_view kPrefix = "test/dead-letters/";
    if (!event.content.topic.starts_with(kPrefix)) return false;
    for (const auto& [id, published] : published_)
        if (published.size == event.content.payload.size() && is_pattern(published.content, event.content.payload))
            settled_[std::string(event.content.topic.substr(kPrefix.size()))][id] = now();
    return true;
}

// A dead letter is as safe as any event, so it can go with a keeper's data.
void Workload::check_groups() {
    const auto is_unsound = [](const Member& one) {
        return one.lies || (one.is_keeper && (one.has_lost_data || one.was_cloned));
    };
    for (const std::string& mesh : meshes()) {
        const std::size_t keeper = first_of(mesh);
        if (!is_member(keeper) || !members_[keeper].is_keeper || std::ranges::any_of(members_, is_unsound)) continue;
        if (!app(keeper).consumer) toggle_consumer(keeper);
        begin_reading(keeper, {"test/**"});
        world_.turn(keeper);
        const std::set<EventId> held = events_held(mesh);
        const auto is_open = [&](const EventId& id) { return !settled_[mesh].contains(id); };
        if (run_until([&] { return std::ranges::none_of(held, is_open); }, kGroupSettledWithin)) continue;
        const EventId& open = *std::ranges::find_if(held, is_open);
        return judge_.find("the group of " + mesh + " has not settled event " + std::to_string(open.second.offset) +
                           " of node " + std::to_string(published_.at(open).node));
    }
}

}  // namespace grapevine::sim

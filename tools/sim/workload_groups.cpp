// Each mesh of a workload has one consumer group. Every event is acknowledged in it, or becomes a dead letter.

#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kGroupSettledWithin = 4min;

bool is_poison(const PublishedEvent& event) {
    return event.size % 16 == 7;
}

}  // namespace

void Workload::toggle_consumer(std::size_t node) {
    services::Topics& service = owner_.services(node).topics;
    if (const auto before = std::exchange(app(node).consumer, {})) return service.unsubscribe(*before, now());
    if (const auto id = service.join({members_[node].mesh, "test/any", {}, 4, 5s, 2}, now())) app(node).consumer = *id;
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
        if (is_true && !fails) settled_[members_[node].mesh].insert(known->first);
        service.settle(*app(node).consumer, event->receipt,
                       fails ? wire::GroupOutcome::failed : wire::GroupOutcome::done, "poison", now());
    }
}

bool Workload::note_dead_letter(const services::topics::Event& event) {
    constexpr std::string_view kPrefix = "test/dead-letters/";
    if (!event.content.topic.starts_with(kPrefix)) return false;
    for (const auto& [id, published] : published_)
        if (published.size == event.content.payload.size() && is_pattern(published.content, event.content.payload))
            settled_[std::string(event.content.topic.substr(kPrefix.size()))].insert(id);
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

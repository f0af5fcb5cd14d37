// The publishers, keepers and readers of a workload, and the checks of their guarantees.

#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;
namespace topics = services::topics;

constexpr base::Duration kEventMax =
    15s + topics::kAnswerPatience + topics::kShunFor + topics::kAuditEvery;  // Allows for a lying keeper.

// Every third event has an id.
wire::EventHeaders headers_of(std::uint64_t content) {
    if (content % 3 != 0) return {};
    return {{std::string(wire::kEventIdHeader), std::to_string(content)}};
}

}  // namespace

base::Result<wire::Position> Workload::publish(std::size_t node, std::size_t size, std::uint32_t copies) {
    const std::uint64_t content = new_content();
    auto position = owner_.services(node).topics.publish("test/any", headers_of(content), pattern_bytes(content, size),
                                                         topics::AckRequest{content, copies}, now());
    if (!position) return position;
    const EventId id{world_.id(node), *position};
    app(node).unacknowledged[content] = id;
    if (!published_.try_emplace(id, PublishedEvent{node, content, size, now()}).second)
        judge_.find(to_text(life(node)) + ": two events have the same position");
    return position;
}

void Workload::begin_reading(std::size_t node, const wire::Cursor& from) {
    services::Topics& service = owner_.services(node).topics;
    if (const auto before = std::exchange(app(node).subscription, {})) service.unsubscribe(*before, now());
    members_[node].reader.emplace(EventReader{from});
    members_[node].reader->wants_last = from.wants_last;
    resume_reading(node);
}

void Workload::resume_reading(std::size_t node) {
    auto& reader = members_[node].reader;
    if (!reader || app(node).subscription) return;
    const auto id = owner_.services(node).topics.subscribe(reader->cursor, wire::ReaderRole::subscriber, now());
    if (id && (reader->cursor.start != wire::ReadStart() || reader->cursor.wants_last)) reader->since = now();
    if (id) app(node).subscription = *id;
    if (id) store_cursor(node);
    reader->refusal = id ? "" : id.error().message;
}

void Workload::hear(std::size_t node, const stack::EventReport& report) {
    if (std::holds_alternative<topics::Readable>(report) && app(node).subscription) take_events(node);
    if (std::holds_alternative<topics::Readable>(report)) consume(node);
    const auto* acknowledged = std::get_if<topics::Acknowledged>(&report);
    if (acknowledged == nullptr) return;
    for (const std::uint64_t token : acknowledged->tokens) {
        const auto event = app(node).unacknowledged.extract(token);
        if (event.empty()) return judge_.find(to_text(life(node)) + ": an event is acknowledged twice");
        published_.at(event.mapped()).is_acknowledged = !acknowledged->error;
    }
}

void Workload::take_events(std::size_t node) {
    services::Topics& service = owner_.services(node).topics;
    EventReader& reader = *members_[node].reader;
    while (const auto item = service.next(*app(node).subscription)) {
        if (const auto* gap = std::get_if<topics::Gap>(&*item)) reader.gaps[gap->log.publisher] = name(gap->reason);
        if (const auto* event = std::get_if<topics::Event>(&*item)) take_event(node, *event);
    }
    store_cursor(node);
}

// Stores the cursor after a round trip through its text form.
void Workload::store_cursor(std::size_t node) {
    const wire::Cursor cursor = owner_.services(node).topics.engine().cursor(*app(node).subscription);
    members_[node].reader->cursor = *wire::parse_cursor(wire::cursor_text(cursor), cursor.pattern);
}

void Workload::take_event(std::size_t node, const topics::Event& event) {
    if (members_[node].lies) return;  // A lying node trusts its own forged files.
    EventReader& reader = *members_[node].reader;
    const base::EndpointId& publisher = event.log->publisher;
    const std::string who = to_text(life(node)) + ": event " + std::to_string(event.position.offset);
    if (note_dead_letter(event)) return void(reader.last[publisher] = event.position);
    const auto known = published_.find({publisher, event.position});
    if (known == published_.end()) return judge_.find(who + " was published by nobody");
    // An event may arrive out of order only if no copy was available, which requires data loss at its publisher or a
    // gap.
    const Member& author = members_[known->second.node];
    const bool has_forked = author.has_lost_data || author.was_cloned;
    if (!reader.got.insert(known->first).second && !has_forked) judge_.find(who + " comes twice");
    const wire::Position last = std::exchange(reader.last[publisher], event.position);
    const bool may_be_last = reader.wants_last && known->second.at < *reader.since + 1s;
    const bool skips = !may_be_last && last.epoch == event.position.epoch && event.position.offset != last.offset + 1;
    // Positions cannot establish the order: a log that lost its unacknowledged tail may continue in a lower epoch,
    // while a keeper still has that tail.
    const auto before = published_.find({publisher, last});
    const bool is_late =
        before != published_.end() && known->second.is_acknowledged && known->second.content <= before->second.content;
    if ((is_late || skips) && !has_forked && !reader.gaps.contains(publisher))
        judge_.find(who + " arrived out of order");
    if (event.content.payload.size() != known->second.size || !is_pattern(known->second.content, event.content.payload))
        judge_.find(who + " is not what was published");
}

// Runs are too short for any event to expire.
bool Workload::has_purged(std::size_t keeper, const EventId& event) {
    const auto& logs = owner_.services(keeper).topics.engine().store().logs();
    const auto log = logs.find({event.first, "test"});
    return log != logs.end() && event.second < log->second.floor;
}

// Returns the acknowledged events of this mesh that are intact on the disk of one of its running members. Lying nodes
// are shunned, so neither their events nor their disks count, nor those of the leaves that only they refer to. A leaf
// is not asked for what its keeper has purged.
std::set<EventId> Workload::events_held(const std::string& mesh) {
    const auto is_shunned = [&](std::size_t node) {
        const auto lies = [&](const auto& row) {
            const auto parent = world_.find(row.id);
            return parent && *parent < size() && members_[*parent].lies;
        };
        return members_[node].lies ||
               (members_[node].is_leaf && std::ranges::any_of(stack(node).neighbors(now()), lies));
    };
    std::set<EventId> held;
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node) || members_[node].mesh != mesh || is_shunned(node)) continue;
        std::set<EventId> events = owner_.disk(node).events();
        for (std::size_t keeper = 0; keeper < size() && members_[node].is_leaf; ++keeper)
            if (is_member(keeper) && members_[keeper].is_keeper)
                std::erase_if(events, [&](const EventId& event) { return has_purged(keeper, event); });
        held.merge(events);
    }
    std::erase_if(held, [&](const EventId& id) {
        const auto event = published_.find(id);
        return event == published_.end() || !event->second.is_acknowledged ||
               members_[event->second.node].mesh != mesh || members_[event->second.node].lies;
    });
    return held;
}

// Describes what the node's reader has missed; empty if nothing.
std::string Workload::missed_by(std::size_t node, const std::set<EventId>& held) {
    const EventReader& reader = *members_[node].reader;
    if (!reader.refusal.empty()) return to_text(life(node)) + " cannot go on from its cursor: " + reader.refusal;
    for (const EventId& id : held) {
        const PublishedEvent& event = published_.at(id);
        const auto last = reader.last.find(id.first);
        const auto next = held.upper_bound(id);
        const bool is_owed_as_last = reader.wants_last && (next == held.end() || next->first != id.first) &&
                                     (last == reader.last.end() || last->second < id.second) &&
                                     !members_[event.node].has_lost_data && !members_[event.node].was_cloned;
        if (reader.got.contains(id) || (reader.since && event.at < *reader.since + 1s && !is_owed_as_last)) continue;
        const auto gap = reader.gaps.find(id.first);
        return to_text(life(node)) + " misses event " + std::to_string(id.second.offset) + " of node " +
               std::to_string(event.node) + ", which a disk holds; it reads from " +
               (reader.wants_last ? "the last"
                : reader.since    ? "now"
                                  : "the start") +
               " and was told of " + (gap == reader.gaps.end() ? "no gap" : "a gap: " + std::string(gap->second));
    }
    return "";
}

void Workload::await_readers(const std::vector<std::size_t>& nodes, const std::string& when) {
    for (const std::size_t node : nodes) {
        if (!judge_.findings().empty()) return;
        if (members_[node].lies) continue;
        const std::set<EventId> held = events_held(members_[node].mesh);
        if (run_until([&] { return missed_by(node, held).empty(); }, kEventMax)) continue;
        judge_.find(when + ", " + missed_by(node, held));
        if (!app(node).subscription) continue;
        for (const topics::Awaited& one : owner_.services(node).topics.engine().status(*app(node).subscription).awaited)
            judge_.find("it waits for " +
                        (one.holder ? "node " + std::to_string(world_.find(*one.holder).value_or(size())) : "others") +
                        ": " + one.why);
    }
}

// Checks that no acknowledged event was deleted. Runs are too short for any event to expire.
void Workload::check_nothing_deleted() {
    std::set<EventId> held;
    for (std::size_t node = 0; node < size(); ++node)
        held.merge(owner_.disk(node).events());
    for (const auto& [id, event] : published_)
        if (event.is_acknowledged && !held.contains(id) && !members_[event.node].has_lost_data)
            return judge_.find("node " + std::to_string(event.node) +
                               " has deleted an acknowledged event that nobody else has");
}

bool Workload::has_other_keeper(std::size_t node) const {
    for (std::size_t other = 0; other < size(); ++other)
        if (other != node && is_member(other) && members_[other].is_keeper &&
            world_.process(node).stack.node().is_member(world_.id(other)))
            return true;
    return false;
}

// A keeper does not fetch events that it has purged.
bool Workload::can_hand_over(std::size_t node) {
    for (std::size_t keeper = 0; keeper < size(); ++keeper) {
        if (!is_member(keeper) || !members_[keeper].is_keeper || members_[keeper].lies ||
            members_[keeper].mesh != members_[node].mesh)
            continue;
        const std::set<EventId> held = owner_.disk(keeper).events();
        const auto is_never_fetched = [&](const EventId& event) {
            return !held.contains(event) && has_purged(keeper, event);
        };
        if (std::ranges::none_of(owner_.disk(node).events(), is_never_fetched)) return true;
    }
    return false;
}

// An authorized keeper's confirmations are trusted, so this check applies only if no node lies or loses data.
void Workload::check_handed_over(std::size_t node) {
    const topics::Engine& engine = owner_.services(node).topics.engine();
    const auto is_unsound = [](const Member& one) { return one.lies || one.has_lost_data || one.was_cloned; };
    const auto keeps_test = [](const auto& entry) { return entry.second.keeps.may_contain("test"); };
    if (!engine.hand_over().result() || std::ranges::none_of(engine.state().keepers(), keeps_test) ||
        members_[node].is_keeper || std::ranges::any_of(members_, is_unsound))
        return;
    std::set<EventId> copied;
    for (std::size_t other = 0; other < size(); ++other)
        if (other != node) copied.merge(owner_.disk(other).events());
    for (const auto& [id, event] : published_)
        if (event.node == node && event.is_acknowledged && !copied.contains(id))
            return judge_.find(to_text(life(node)) + " has left without an error, and no keeper has its event " +
                               std::to_string(id.second.offset));
}

// Checks that republished events are deduplicated, even across restarts and full disks.
void Workload::check_retries() {
    for (const auto& [id, event] : published_) {
        const Member& author = members_[event.node];
        if (!event.is_acknowledged || headers_of(event.content).empty() || !is_member(event.node) ||
            world_.id(event.node) != id.first || author.has_lost_data || author.was_cloned || author.lies ||
            now() - event.at >= topics::kIdWindow)
            continue;
        const auto again = owner_.services(event.node)
                               .topics.publish("test/any", headers_of(event.content),
                                               pattern_bytes(event.content, event.size), std::nullopt, now());
        world_.turn(event.node);
        if (again != id.second)
            return judge_.find(to_text(life(event.node)) + " does not know the id of its event " +
                               std::to_string(id.second.offset));
    }
}

void Workload::check_events() {
    const std::uint64_t first_token = new_content();
    std::vector<std::size_t> readers;
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node)) continue;
        readers.push_back(node);
        members_[node].reader ? resume_reading(node) : begin_reading(node, {"test/**"});
        const std::uint32_t copies = has(Feature::keepers) && !members_[node].is_fixed && !members_[node].lies ? 1 : 0;
        if (const auto position = publish(node, 2000, copies); !position)
            return judge_.find(to_text(life(node)) + " cannot publish after the faults: " + position.error().message);
        world_.turn(node);
    }
    for (const std::size_t node : readers) {
        const auto& open = app(node).unacknowledged;
        if (!run_until([&] { return open.lower_bound(first_token) == open.end(); }, kEventMax))
            return judge_.find(to_text(life(node)) + ": an event is not acknowledged after the faults");
    }
    check_retries();
    await_readers(readers, "after the faults");
    if (judge_.findings().empty()) check_nothing_deleted();
}

void Workload::check_keepers() {
    std::vector<std::size_t> keepers;
    for (std::size_t node = 0; node < size(); ++node)
        members_[node].is_keeper&& members_[node].is_fixed ? keepers.push_back(node) : crash(node, Host::answers);
    run_to(now() + 10s);
    for (const std::size_t node : keepers) {
        begin_reading(node, {"test/**"});
        world_.turn(node);
    }
    await_readers(keepers, "with only keepers running");
}

std::string operation::publish(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t size = 1 + (rng.chance(0.05) ? 60'000 + rng.index(100'000) : rng.index(3000));
    const std::uint32_t copies = w.has(Feature::keepers) && rng.chance(0.3) ? 1 : 0;
    if (const auto position = w.publish(node, size, copies); !position)
        return "is refused: " + position.error().message;
    // Sometimes keep publishing periodically, like a sensor.
    const int more = rng.chance(0.3) ? 10 : 0;
    for (int i = 1; i <= more; ++i)
        w.later(i * 3s, [&w, node] {
            if (!w.is_active(node)) return;
            (void)w.publish(node, 20, 0);
            w.world().turn(node);
        });
    return std::to_string(size) + " bytes, " + std::to_string(copies) + " copies" +
           (more > 0 ? ", and more for 30 s" : "");
}

std::string operation::purge(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t other = rng.index(w.size());
    services::Topics& service = w.owner().services(node).topics;
    if (!w.world().stack(node).node().is_member(w.world().id(other)) &&
        service.forget_keeper(w.world().id(other), w.now()))
        return "keeper " + std::to_string(other);
    if (!service.purge({"test", w.world().id(other)}, w.now())) return "";
    w.member(other).has_lost_data = true;
    return "the events of node " + std::to_string(other);
}

std::string operation::subscribe(Workload& w, std::size_t node, base::Rng& rng) {
    const bool from_now = rng.chance(0.5);
    const bool from_last = from_now && node % 2 == 1;
    w.begin_reading(node, {"test/**", from_now ? wire::ReadStart::ago(0) : wire::ReadStart(), {}, true, from_last});
    const bool toggles = w.has(Feature::keepers) && rng.chance(0.7);
    if (toggles) w.toggle_consumer(node);
    return std::string(from_last  ? "from the last"
                       : from_now ? "from now"
                                  : "from the start") +
           (toggles ? ", and joins or leaves the group" : "");
}

}  // namespace grapevine::sim

// The application traffic of a scenario: requests and events. Every node answers each request with "done".

#include <algorithm>
#include <utility>

#include "host/stack/services.hpp"
#include "tools/sim/runner_impl.hpp"

namespace grapevine::sim {

namespace {

constexpr std::size_t kRequestBytes = 200;
constexpr std::size_t kEventBytes = 5000;
constexpr std::size_t kTrafficNotesMax = 5;  // Limit per kind of note.

}  // namespace

bool Runner::is_same_incarnation(std::size_t node, std::uint32_t start) const {
    return world_->power(node) == Power::running && starts_[node] == start && observer_.tracker().member(node).present;
}

void Runner::act(const RequestStep& step, std::size_t) {
    const auto nodes = running();
    for (const std::size_t from : nodes) {
        std::vector<std::size_t> others = nodes;
        std::erase_if(others, [&](std::size_t node) {
            return node == from || world_->spec(node).mesh != world_->spec(from).mesh;
        });
        if (!others.empty()) request(from, others[world_->rng().index(others.size())], step.within);
    }
}

void Runner::request(std::size_t from, std::size_t to, base::Duration within) {
    delivery::Submission submission{
        {world_->id(to).hex()}, delivery::MessageKind::request, base::Bytes(kRequestBytes, 1), {}, {}};
    submission.options.deadline = within;
    const auto id = stacks_->stack(from).services()->delivery.submit(std::move(submission), world_->now());
    ++figures_.requests;
    if (!id) return fail("node " + std::to_string(from) + " cannot send a request");
    const AskedKey key{from, id->sequence};
    asked_[key] = {to, starts_[from], starts_[to], false};
    stacks_->turn(from);
    after(within + std::chrono::milliseconds(1), [this, key] { end_request(key); });
}

void Runner::end_request(const AskedKey& key) {
    const Asked asked = asked_.at(key);
    asked_.erase(key);
    if (asked.acknowledged || !is_same_incarnation(key.first, asked.from_start) ||
        !is_same_incarnation(asked.to, asked.to_start))
        return;
    world_->note("unacknowledged " + std::to_string(key.first) + " -> " + std::to_string(asked.to));
    if (++figures_.unacknowledged <= kTrafficNotesMax && scenario_.expect.unacknowledged_max)
        fail("(request) node " + std::to_string(asked.to) + " did not answer node " + std::to_string(key.first));
}

// A random node publishes an event. All other nodes of its mesh subscribe to the topic for `step.within`.
void Runner::act(const PublishStep& step, std::size_t) {
    const auto nodes = running();
    if (nodes.empty()) return;
    const std::size_t author = nodes[world_->rng().index(nodes.size())];
    const std::string swarm = "test/" + std::to_string(messages_++);
    ++figures_.published;
    if (!stacks_->stack(author).services()->topics.publish(swarm, {}, base::Bytes(kEventBytes), {}, world_->now()))
        return fail("node " + std::to_string(author) + " cannot publish");
    stacks_->turn(author);
    for (const std::size_t node : nodes) {
        if (node == author || world_->spec(node).mesh != world_->spec(author).mesh) continue;
        const auto id = stacks_->stack(node).services()->topics.subscribe({swarm, {}, {}}, wire::ReaderRole::subscriber,
                                                                          world_->now());
        if (!id) return fail("node " + std::to_string(node) + " cannot subscribe");
        stacks_->turn(node);
        after(step.within, [=, this, start = starts_[node]] {
            if (is_same_incarnation(node, start)) end_subscription(node, *id, author);
        });
    }
}

void Runner::end_subscription(std::size_t node, services::topics::SubscriptionId id, std::size_t author) {
    services::Topics& swarms = stacks_->stack(node).services()->topics;
    bool has_heard = false;
    while (const auto item = swarms.next(id))
        has_heard = has_heard || std::holds_alternative<services::topics::Event>(*item);
    swarms.unsubscribe(id, world_->now());
    stacks_->turn(node);
    if (!has_heard && ++figures_.unheard <= kTrafficNotesMax && scenario_.expect.unheard_max)
        fail("(event) node " + std::to_string(node) + " did not receive what node " + std::to_string(author) +
             " published");
}

void Runner::hear(std::size_t node, const stack::Event& event) {
    if (const auto* handle = stack::report_in<delivery::Handle>(event))
        after({}, [this, node, number = handle->handle] {
            if (world_->power(node) != Power::running) return;
            (void)stacks_->stack(node).services()->delivery.answer(number, {}, world_->now());
            stacks_->turn(node);
        });
    if (const auto* end = stack::report_in<delivery::Finished>(event)) {
        const auto asked = asked_.find({node, end->message});
        if (asked != asked_.end()) asked->second.acknowledged = end->ending == delivery::Ending::acknowledged;
    }
}

}  // namespace grapevine::sim

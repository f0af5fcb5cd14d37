#include "tools/sim/workload.hpp"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/hashes.hpp"
#include "base/units.hpp"
#include "services/admission/wire/admission.hpp"
#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kFirstOperation = 1500ms;
constexpr std::uint64_t kTicketLifeS = 365 * 86'400;  // Lifetime of tickets signed by hand.
constexpr std::size_t kEarlyReaders = 4;              // Readers that start early, as most real subscribers do.
constexpr std::size_t kMobileNodes = 14;              // Large enough that most nodes are not neighbours.

// Derives the network's quality from the seed.
NetworkConfig network_of(std::uint64_t seed) {
    base::Rng rng(seed ^ 0x6c696e6b73ULL);
    NetworkConfig config;
    config.latency_max = rng.chance(0.5) ? 5ms : 40ms;
    if (rng.chance(0.5)) config.jitter = 10ms;
    if (rng.chance(0.5)) config.loss = 0.01 * static_cast<double>(rng.below(8));
    if (rng.chance(0.3)) config.duplicate = 0.03;
    if (rng.chance(0.3)) config.reorder = 0.05;
    return config;
}

struct Seat {
    std::size_t mesh = 1;
    std::size_t place = 0;  // The index in its mesh. The first node is the seed.
    bool is_gateway = false;
};

// Lays out meshes of one gateway and a few other nodes; the second mesh is closed. Most are small, for speed. Large
// ones depend more on table order, so half of them run twice (workload_search.hpp).
std::vector<Seat> seats_of(const WorkloadOptions& options) {
    const std::uint64_t seed = options.seed;
    const bool is_mobile = features_of(options).contains(Feature::mobile);
    base::Rng rng(seed ^ 0x726f6c6573ULL);
    const std::size_t meshes = rng.chance(0.3) ? 3 : 2;
    const bool is_large = seed % kLargeEvery == 0;
    std::vector<Seat> seats;
    for (std::size_t mesh = 1; mesh <= meshes; ++mesh) {
        std::size_t count = is_large ? 6 + rng.index(5) : 2 + rng.index(3);
        if (is_mobile && mesh == 2) count = kMobileNodes;
        for (std::size_t place = 0; place < count; ++place)
            seats.push_back({mesh, place, place == 0 || (place == 2 && rng.chance(0.5))});
    }
    return seats;
}

// Finds a `choices` value for which Workload::perform() picks `node`.
std::uint64_t choices_for(std::size_t node, std::size_t nodes, base::Rng& rng) {
    for (;;)
        if (const std::uint64_t choices = rng.next() >> 1U; base::Rng(choices).index(nodes) == node) return choices;
}

// Each operation has its own random draw, so that adding an operation changes few seeds.
bool is_enabled(const Operation& operation, std::uint64_t seed) {
    base::Rng rng(mix(seed, base::siphash({}, base::as_bytes(operation.name))));
    return operation.name == "look" || rng.chance(operation.purpose == Purpose::wear ? 0.25 : 0.65);
}

}  // namespace

Features features_of(const WorkloadOptions& options) {
    if (options.features) return *options.features;
    base::Rng rng(options.seed ^ 0x737761726dULL);
    Features features;
    for (const Feature feature : {Feature::tokens, Feature::hubs, Feature::keepers})
        if (rng.chance(0.6)) features.insert(feature);
    if (features.contains(Feature::hubs) && rng.chance(0.15)) features.insert(Feature::mobile);
    if (rng.chance(0.4)) features.insert(Feature::leaves);
    return features;
}

std::vector<std::size_t> spare_nodes(const WorkloadOptions& options) {
    const std::vector<Seat> seats = seats_of(options);
    std::vector<std::size_t> nodes;
    for (std::size_t node = 0; node < seats.size(); ++node)
        if (seats[node].place > 0) nodes.push_back(node);
    return nodes;
}

std::uint64_t mix(std::uint64_t a, std::uint64_t b) {
    std::uint64_t x = (a ^ (b + 0x9e3779b97f4a7c15ULL + (a << 6U))) * 0xbf58476d1ce4e5b9ULL;
    x = (x ^ (x >> 27U)) * 0x94d049bb133111ebULL;
    return x ^ (x >> 31U);
}

std::uint64_t word_of(const base::EndpointId& id) {
    std::uint64_t word = 0;
    for (std::size_t i = 0; i < sizeof word; ++i)
        word = word << 8U | id.bytes[i];
    return word;
}

Workload::Workload(const WorkloadOptions& options, const WorkloadHooks& hooks)
    : options_(options),
      hooks_(hooks),
      features_(features_of(options)),
      rng_(options.seed),
      world_(network_of(options.seed), options.seed),
      authority_(*base::SecretKey::from_seed(base::Bytes(32, 200))),
      faults_(world_,
              {[this](std::size_t node) { start(node); }, [this](std::size_t node) { crash(node, Host::answers); },
               [this](std::size_t node) { pause(node); }, [this](std::size_t node) { resume(node); }}) {
    if (hooks_.trace) world_.on_trace(hooks_.trace);
    world_.on_configure([this](std::size_t node, stack::Config& config) {
        config.quic.alpns = {std::string(kWorkloadAlpn)};
        if (node < size()) config.mesh->is_leaf = members_[node].is_leaf;
    });
    world_.on_event([this](std::size_t node, const stack::Event& event) {
        if (node < size()) hear(node, event);
    });
}

void Workload::cast() {
    for (const Seat& seat : seats_of(options_)) {
        Member member;
        member.mesh = "mesh" + std::to_string(seat.mesh);
        member.type = seat.is_gateway ? "gateway" : "broker";
        member.is_fixed = seat.place == 0;
        member.serial = new_serial();
        member.has_token_mesh = has(Feature::tokens) && seat.mesh > 1;
        member.is_issuer = member.has_token_mesh && member.is_fixed;
        member.is_keeper = has(Feature::keepers) && (seat.place == 0 || (seat.place == 1 && rng_.chance(0.3)));
        if (member.has_token_mesh && seat.place > 1 && rng_.chance(0.2)) member.standing = Standing::uninvited;
        member.is_leaf = has(Feature::leaves) && seat.place > 1 && !seat.is_gateway && rng_.chance(0.7);
        members_.push_back(std::move(member));
    }
    place_middleboxes();
    for (std::size_t node = 0; node < size(); ++node) {
        const Member& own = members_[node];
        NodeSpec spec{own.mesh, own.type, {}, {}, {}, {}, address_of(node)};
        if (!own.has_token_mesh) spec.seeds = {own.is_fixed ? node + 1 : first_of(own.mesh)};
        world_.installed(world_.add(std::move(spec))).serves_relay = own.is_fixed && has(Feature::hubs);
    }
}

std::size_t Workload::first_of(const std::string& mesh) const {
    return static_cast<std::size_t>(std::ranges::find(members_, mesh, &Member::mesh) - members_.begin());
}

std::vector<std::string> Workload::meshes() const {
    std::vector<std::string> names;
    for (const Member& member : members_)
        if (names.empty() || names.back() != member.mesh) names.push_back(member.mesh);
    return names;
}

base::Bytes Workload::ticket_of(const base::EndpointId& id, std::uint64_t serial, wire::AdmissionUse use) const {
    wire::AdmissionTicket ticket;
    ticket.mesh = "mesh2";
    ticket.node = id;
    ticket.use = use;
    ticket.expires_unix_s = kWallClockStart / 1000 + kTicketLifeS;
    ticket.signed_unix_ms = kWallClockStart + serial;
    ticket.topics = {{wire::TopicRight::publish, "test/**"},
                     {wire::TopicRight::subscribe, "test/**"},
                     {wire::TopicRight::keep, "test/**"}};
    return wire::sign_ticket(authority_, std::move(ticket)).envelope;
}

base::Bytes Workload::revocation(std::size_t node, std::uint64_t serial) const {
    const wire::Removal removal{world_.id(node), kWallClockStart + serial, true};
    return wire::sign_record(authority_, {"mesh2", kWallClockStart / 1000 + kTicketLifeS, {}, removal})->envelope;
}

// Some seeds run operations in quick succession; others leave the nodes time to react.
std::vector<WorkloadStep> plan_workload(const WorkloadOptions& options) {
    const auto& only = options.only;
    const auto is_left_out = [&](const WorkloadStep& step) {
        return !only.empty() && std::find(only.begin(), only.end(), step.number) == only.end();
    };
    if (options.steps) {
        std::vector<WorkloadStep> steps = *options.steps;
        std::erase_if(steps, is_left_out);
        return steps;
    }
    base::Rng rng(options.seed ^ 0x706c616eULL);
    const base::Duration pace = std::array{15ms, 50ms, 150ms, 700ms}[rng.index(4)];
    std::vector<Operation> table;
    std::ranges::copy_if(operations(), std::back_inserter(table),
                         [&](const Operation& one) { return is_enabled(one, options.seed); });
    const unsigned all = std::accumulate(table.begin(), table.end(), 0U,
                                         [](unsigned sum, const Operation& one) { return sum + one.weight; });
    std::vector<WorkloadStep> steps;
    base::Duration at = kFirstOperation;
    const std::size_t nodes = seats_of(options).size();
    // The host that gets many of the steps, since a host's fault shows only if it is used.
    std::optional<std::size_t> worn;
    for (std::size_t number = 1; number <= options.operations; ++number) {
        at += rng.between(1ms, rng.chance(0.1) ? 10 * pace : pace);
        std::uint64_t ticket = rng.below(all);
        const auto chosen = std::find_if(table.begin(), table.end(), [&](const Operation& one) {
            const bool is_it = ticket < one.weight;
            ticket -= one.weight;
            return is_it;
        });
        const std::size_t node = worn && chosen->purpose == Purpose::use && rng.chance(0.4) ? *worn : rng.index(nodes);
        if (chosen->purpose == Purpose::wear) worn = node;
        steps.push_back({number, at, std::string(chosen->name), choices_for(node, nodes, rng)});
        if (number > kEarlyReaders || !is_enabled(*find_operation("subscribe"), options.seed)) continue;
        steps.back().operation = "subscribe";
        steps.back().at = kFirstOperation / 3;
    }
    std::erase_if(steps, is_left_out);
    return steps;
}

void Workload::later(base::Duration delay, std::size_t node, std::function<void()> task) {
    tasks_.push({now() + delay, order_++, life(node), std::move(task)});
}

void Workload::later(base::Duration delay, std::function<void()> task) {
    tasks_.push({now() + delay, order_++, std::nullopt, std::move(task)});
}

void Workload::run_to(base::TimePoint end) {
    const auto due = [&] {
        if (hooks_.beat) hooks_.beat(doing_);
        return !tasks_.empty() && tasks_.top().at <= now();
    };
    while (now() < end || due()) {
        if (!due()) world_.run_until(tasks_.empty() ? end : std::min(end, tasks_.top().at), due);
        while (due()) {
            const Task task = tasks_.top();
            tasks_.pop();
            if (!task.life) {
                task.run();
            } else if (is_running(task.life->node) && life(task.life->node) == *task.life) {
                task.run();
                if (is_running(task.life->node)) world_.turn(task.life->node);
            } else if (members_[task.life->node].paused && life(task.life->node) == *task.life) {
                tasks_.push({now() + 100ms, order_++, task.life, task.run});
            }
        }
    }
}

bool Workload::run_until(const std::function<bool()>& condition, base::Duration limit) {
    const base::TimePoint end = now() + limit;
    while (!condition()) {
        if (now() >= end) return false;
        run_to(std::min(end, now() + 100ms));
    }
    return true;
}

void Workload::perform(const WorkloadStep& step) {
    const Operation* operation = find_operation(step.operation);
    GRAPEVINE_ASSERT(operation != nullptr, "an operation that is not in the table");
    doing_ = step.number;
    base::Rng rng(step.choices);
    std::size_t node = rng.index(size());
    for (std::size_t tried = 0; tried < size() && !is_active(node); ++tried)
        node = (node + 1) % size();
    std::string what;
    if (is_active(node)) what = operation->perform(*this, node, rng);
    if (what.empty()) return;
    ++report_.operations;
    report_.faults += operation->purpose != Purpose::use ? 1 : 0;
    std::string line = std::to_string(step.number) + " at " + std::to_string(base::in_ms(now().time_since_epoch())) +
                       " ms: node " + std::to_string(node) + ": " + step.operation + " " + what;
    world_.note(line);
    report_.done.push_back(std::move(line));
    if (is_running(node)) world_.turn(node);
}

WorkloadReport Workload::run() {
    cast();
    for (std::size_t node = 0; node < size(); ++node)
        install(node);
    watch_health();
    for (const WorkloadStep& step : plan_workload(options_)) {
        run_to(base::TimePoint{} + step.at);
        perform(step);
        judge_.check_overdue(now());
        if (!judge_.findings().empty()) break;
    }
    if (judge_.findings().empty()) calm();
    check_reflection();
    world_.stop_all();
    report_.findings = judge_.findings();
    report_.findings.insert(report_.findings.end(), world_.faults().begin(), world_.faults().end());
    report_.nodes = static_cast<std::size_t>(
        std::count_if(members_.begin(), members_.end(), [](const Member& member) { return member.lives > 0; }));
    report_.trace_hash = world_.trace_hash();
    report_.simulated = now().time_since_epoch();
    report_.hardest = world_.hardest();
    return std::move(report_);
}

WorkloadReport run_workload(const WorkloadOptions& options, const WorkloadHooks& hooks) {
    return Workload(options, hooks).run();
}

}  // namespace grapevine::sim

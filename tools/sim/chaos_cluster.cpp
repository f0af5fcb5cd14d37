#include "tools/sim/chaos_cluster.hpp"

#include <algorithm>

#include "host/stack/services.hpp"
#include "kernel/node/node_types.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::sim {

namespace {

constexpr const char* kChaosTypes[] = {"gateway", "broker",  "compute",  "registry", "gateway",
                                       "broker",  "compute", "registry", "broker"};
constexpr std::size_t kContactBytes = 200;
constexpr std::size_t kSpansMax = 2048;  // Spans kept per node between two contacts.

telemetry::RecorderConfig contact_recording() {
    telemetry::RecorderConfig config;
    config.sampler.root = telemetry::Sampler::Root::always_on;
    config.spans_max = kSpansMax;
    return config;
}

std::string member_name(const base::EndpointId& id, const NodeSpec& spec) {
    return *spec.mesh + "." + spec.type + "." + id.hex().substr(0, 6);
}

std::string address_text(const wire::TransportAddr& addr) {
    if (const auto* direct = std::get_if<base::SocketAddr>(&addr)) return direct->text();
    const auto* relay = std::get_if<wire::RelayUrl>(&addr);
    return relay == nullptr ? std::string() : relay->text;
}

template <typename T>
const T* value_of(const telemetry::Span& span, std::string_view key) {
    const auto it = std::find_if(span.attributes.begin(), span.attributes.end(),
                                 [&](const auto& attribute) { return attribute.key == key; });
    return it == span.attributes.end() ? nullptr : std::get_if<T>(&it->value);
}

}  // namespace

ChaosCluster::ChaosCluster(const ChaosClusterConfig& config)
    : world_(config.network, config.seed),
      host_(config.seed % 2 == 0 ? Host::answers : Host::silent),
      faults_(world_,
              {[this](std::size_t node) { start(node); }, [this](std::size_t node) { world_.crash(node, host_); },
               [this](std::size_t node) { world_.pause(node); }, [this](std::size_t node) { world_.resume(node); }}) {
    world_.record(contact_recording());
    world_.on_event([this](std::size_t node, const stack::Event& event) { hear(node, event); });
    for (std::size_t relay = 0; relay < config.relays; ++relay)
        world_.middleboxes().add_relay();
    add_nodes(config);
    for (std::size_t node = 0; node < members_.size(); ++node)
        start(node);
}

ChaosCluster::~ChaosCluster() {
    world_.stop_all();
}

// The first two nodes of each mesh are gateways. They are the seeds of all its nodes, including each other.
void ChaosCluster::add_nodes(const ChaosClusterConfig& config) {
    const std::size_t per_mesh = (config.nodes + config.meshes - 1) / config.meshes;
    std::vector<std::size_t> gateways;
    for (std::size_t node = 0; node < config.nodes; ++node) {
        const std::size_t first = node / per_mesh * per_mesh;
        NodeSpec spec;
        spec.mesh = "mesh" + std::to_string(node / per_mesh + 1);
        spec.type = kChaosTypes[(node - first) % std::size(kChaosTypes)];
        for (std::size_t seed = first; seed < std::min(first + 2, config.nodes); ++seed)
            if (seed != node) spec.seeds.push_back(seed);
        if (node == first) gateways.push_back(node);
        const std::size_t index = world_.add(std::move(spec));
        members_.push_back({member_name(world_.id(index), world_.spec(index)), {}, {}, {}});
        by_name_.emplace(members_.back().name, index);
        const bool is_home =
            config.homes == ChaosClusterConfig::Homes::routers && world_.spec(index).type != node::kGatewayType;
        if (is_home) world_.middleboxes().put_behind(index, world_.middleboxes().add_nat(paths::kPortRestricted));
    }
    world_.on_configure([this, gateways](std::size_t node, stack::Config& stack) {
        if (stack.mesh->type != node::kGatewayType) return;
        for (const std::size_t gateway : gateways)
            if (gateway != node) stack.mesh->fabric_seeds.push_back(world_.addr(gateway));
    });
}

void ChaosCluster::start(std::size_t node) {
    if (world_.power(node) != Power::off) return;
    members_[node].declared_dead.clear();
    members_[node].board = std::make_unique<telemetry::HealthBoard>();
    members_[node].health = std::make_unique<stack::MeshHealth>();
    world_.start(node);
    (void)world_.stack(node).services()->delivery.serve("", delivery::Service{}, now());
    world_.turn(node);
}

void ChaosCluster::hear(std::size_t node, const stack::Event& event) {
    if (const auto* change = std::get_if<stack::DirectoryChanged>(&event)) {
        const bool is_dead = change->change == stack::EntryChange::died || change->change == stack::EntryChange::stale;
        const auto subject = is_dead ? world_.find(change->id) : std::nullopt;
        if (subject) members_[node].declared_dead.push_back(members_[*subject].name);
    }
    if (const auto* handle = stack::report_in<delivery::Handle>(event)) unanswered_.emplace_back(node, handle->handle);
    const auto* end = stack::report_in<delivery::Finished>(event);
    const auto* pong = std::get_if<stack::PingDone>(&event);
    for (Asked& asked : asked_) {
        if (asked.from != node) continue;
        if (end != nullptr && asked.request == end->message) {
            asked.contact.is_answered = end->ending == delivery::Ending::acknowledged;
            asked.contact.took = now() - asked.at;
            asked.request.reset();
        }
        if (pong != nullptr && asked.ping == pong->request) asked.ping.reset();
    }
}

// Reads clock offsets from the ping spans recorded since the last call.
void ChaosCluster::read_clocks(std::size_t node) {
    for (const telemetry::Span& span : world_.recorder(node)->take_spans(kSpansMax)) {
        if (span.spec != &telemetry::spans::kPing) continue;
        const auto* peer = value_of<std::string>(span, "peer_id");
        const auto* offset = value_of<double>(span, "clock.offset_ms");
        if (peer == nullptr || offset == nullptr) continue;
        for (Asked& asked : asked_)
            if (asked.from == node && world_.id(asked.to).hex() == *peer)
                asked.contact.clock_ahead = base::Duration(static_cast<std::int64_t>(*offset * 1e6));
    }
}

void ChaosCluster::answer_all() {
    while (!unanswered_.empty()) {
        const auto waiting = std::exchange(unanswered_, {});
        for (const auto& [node, handle] : waiting) {
            if (world_.power(node) != Power::running) continue;
            (void)world_.stack(node).services()->delivery.answer(handle, {}, now());
            world_.turn(node);
        }
    }
}

void ChaosCluster::run_until(base::TimePoint end, const std::function<bool()>& done) {
    while (true) {
        answer_all();
        faults_.on_deadline();
        if (done() || now() >= end) return;
        (void)world_.run_until(std::min(end, faults_.next_deadline().value_or(end)),
                               [&] { return !unanswered_.empty() || done(); });
    }
}

void ChaosCluster::wait(base::Duration duration) {
    run_until(now() + duration, [] { return false; });
}

std::vector<chaos::Node> ChaosCluster::nodes() {
    std::vector<chaos::Node> nodes;
    for (std::size_t node = 0; node < members_.size(); ++node) {
        const NodeSpec& spec = world_.spec(node);
        nodes.push_back({members_[node].name, *spec.mesh, spec.type, world_.power(node) == Power::running, true});
    }
    return nodes;
}

std::vector<std::string> ChaosCluster::relays() {
    std::vector<std::string> urls;
    for (std::size_t relay = 0; relay < world_.middleboxes().relays(); ++relay)
        urls.push_back(world_.middleboxes().relay_url(relay).text);
    return urls;
}

std::optional<std::size_t> ChaosCluster::find(const std::string& name) const {
    const auto it = by_name_.find(name);
    return it == by_name_.end() ? std::nullopt : std::optional(it->second);
}

std::optional<chaos::View> ChaosCluster::ask(const std::string& name) {
    const auto node = find(name);
    if (!node || world_.power(*node) != Power::running) return std::nullopt;
    Member& member = members_[*node];
    const stack::Stack& stack = world_.stack(*node);
    chaos::View view;
    view.declared_dead = member.declared_dead;
    for (const auto& row : world_.directory(*node)) {
        const auto other = world_.find(row.id);
        chaos::Member known{
            other ? members_[*other].name : row.name, row.started_unix_ms, {}, !row.suspected_by.empty()};
        for (const auto& addr : row.addrs)
            known.addresses.push_back(address_text(addr));
        view.members.push_back(std::move(known));
    }
    for (const auto& row : stack.neighbors(now()))
        if (const auto other = world_.find(row.id)) view.neighbors.push_back({members_[*other].name, row.remote_text});
    member.health->check(stack, *member.board, now());
    for (const auto& issue : member.board->issues())
        view.issues.emplace_back(issue.code.name);
    return view;
}

ChaosCluster::Asked ChaosCluster::begin_contact(std::size_t from, std::size_t to) {
    Asked asked;
    asked.from = from;
    asked.to = to;
    asked.at = now();
    if (world_.power(from) != Power::running) return asked;
    stack::Stack& stack = world_.stack(from);
    delivery::Submission submission{
        {members_[to].name}, delivery::MessageKind::request, base::Bytes(kContactBytes, 1), {}, {}};
    submission.options.deadline = chaos::kContactMax;
    if (const auto id = stack.services()->delivery.submit(std::move(submission), now())) asked.request = id->sequence;
    if (world_.spec(from).mesh == world_.spec(to).mesh) asked.ping = stack.ping(world_.id(to), now());
    return asked;
}

std::vector<chaos::Contact> ChaosCluster::contact(std::span<const chaos::Pair> pairs) {
    asked_.clear();
    for (const auto& [from, to] : pairs) {
        const auto a = find(from);
        const auto b = find(to);
        asked_.push_back(a && b ? begin_contact(*a, *b) : Asked{});
    }
    for (const Asked& asked : asked_)
        if (asked.request) world_.turn(asked.from);
    const base::TimePoint end = now() + chaos::kContactMax;
    run_until(end, [this] {
        return std::none_of(asked_.begin(), asked_.end(), [](const Asked& one) { return one.request || one.ping; });
    });
    std::set<std::size_t> askers;
    for (const Asked& asked : asked_)
        if (askers.insert(asked.from).second) read_clocks(asked.from);
    std::vector<chaos::Contact> contacts;
    for (Asked& asked : asked_) {
        if (!asked.contact.is_answered) asked.contact.took = now() - asked.at;
        contacts.push_back(asked.contact);
    }
    asked_.clear();
    return contacts;
}

}  // namespace grapevine::sim

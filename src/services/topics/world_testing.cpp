#include "services/topics/world_testing.hpp"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/units.hpp"

namespace grapevine::services::topics {

using namespace std::chrono_literals;

namespace {

constexpr std::int64_t kWorldUnixMs = 1'800'000'000'000;
constexpr base::Duration kDeathNoticed = 3s;

base::SecretKey random_key(base::Rng& rng) {
    base::Bytes seed(base::kIdBytes);
    rng.fill(seed);
    return *base::SecretKey::from_seed(seed);
}

}  // namespace

std::pair<std::uint64_t, std::uint64_t> seeds_to_run(std::uint64_t usual) {
    unsigned long first = 1, last = static_cast<unsigned long>(usual);
    // style: allow environment, because GoogleTest takes no arguments of ours.
    if (const char* seeds = std::getenv("GRAPEVINE_SEEDS"))
        GRAPEVINE_ASSERT(std::sscanf(seeds, "%lu..%lu", &first, &last) == 2, "GRAPEVINE_SEEDS is FIRST..LAST");
    return {first, last};
}

World::Node::Node(World& world, std::size_t number, Config settings)
    : index(number), key(random_key(world.rng)), config(std::move(settings)), world_(world), rng_(world.rng.fork()) {}

std::uint64_t World::Node::unix_ms() const {
    return static_cast<std::uint64_t>(kWorldUnixMs + clock_ms + base::in_ms(now().time_since_epoch()));
}

bool World::Node::is_member(const base::EndpointId& peer) const {
    const auto other = world_.by_id_.find(peer);
    return other != world_.by_id_.end() && members_.contains(other->second) && !is_remote &&
           !world_.node(other->second).is_remote;
}

base::ByteView World::Node::ticket_of(const base::EndpointId& node) const {
    const auto other = world_.by_id_.find(node);
    const bool is_there = other != world_.by_id_.end() && (other->second == index || members_.contains(other->second));
    return is_there ? base::as_bytes(world_.node(other->second).ticket) : base::ByteView();
}

Cover World::Node::cover(const base::EndpointId& holder, wire::TopicRight right, std::string_view pattern) {
    const Node& other = world_.node(world_.by_id_.at(holder));
    if (right == wire::TopicRight::keep) return other.may_keep ? Cover::all : Cover::none;
    return wire::overlaps(other.ticket, pattern) ? Cover::part : Cover::none;
}

bool World::Node::proves(const base::EndpointId&, base::ByteView shown, const base::EndpointId&,
                         std::string_view topic) {
    return !shown.empty() && (topic.empty() || wire::covers(base::as_text(shown), topic));
}

void World::Node::inject(std::size_t n, base::ByteView data) {
    if (!ends_.empty())
        engine->links().on_data(std::next(ends_.begin(), static_cast<std::ptrdiff_t>(n % ends_.size()))->first, data);
}

void World::Node::dial(LinkId link, const base::EndpointId& peer, const wire::Patterns& /*wanted*/) {
    if (!world_.by_id_.contains(peer))  // A holder may refer to any id.
        return world_.later(*this, 1s, [this, link] { engine->links().on_closed(link, {"no parent knows it"}); });
    Node& other = world_.node(world_.by_id_.at(peer));
    ++world_.dials;
    if (other.refused.contains(index))
        return world_.later(*this, world_.latency, [this, link] { engine->links().on_closed(link, {"refused"}); });
    ends_[link] = {other.index};
    world_.later(*this, 8s, [this, link] {
        if (const auto end = ends_.find(link); end != ends_.end() && !end->second.other) {
            ends_.erase(end);
            engine->links().on_closed(link, {"unreachable"});
        }
    });
    world_.send(*this, other.index, [this, link, life = incarnation](Node& there) {
        const auto accepted = incarnation == life ? there.engine->links().accept(key.id()) : std::nullopt;
        if (!accepted) return;
        there.ends_[*accepted] = {index, link, world_.window};
        world_.send(there, index, [&there, link, theirs = *accepted, life, their_life = there.incarnation](Node& here) {
            if (here.incarnation != life || there.incarnation != their_life || !here.ends_.contains(link)) return;
            here.ends_[link] = {there.index, theirs, here.world_.window};
            here.engine->links().on_opened(link);
        });
    });
}

base::Bytes World::Node::tampered(End& end, base::ByteView data) {
    base::Bytes out;
    end.sent.feed(data);
    while (auto frame = *end.sent.next()) {
        if (lie) lie(*frame);
        auto* batch = std::get_if<wire::ReadBatch>(&*frame);
        if (batch == nullptr || !tamper || tamper(batch->batch)) wire::append_frame(out, *frame);
    }
    return out;
}

// A link's ends know each other's number and node, so nothing arrives at a later incarnation's link.
std::size_t World::Node::write(LinkId link, base::ByteView data) {
    const auto found = ends_.find(link);
    if (found == ends_.end()) return 0;
    End& end = found->second;
    const std::size_t taken = tamper || lie ? data.size() : std::min(data.size(), end.credit);
    end.credit -= std::min(end.credit, taken);
    end.is_blocked = taken < data.size();
    world_.bytes += taken;
    base::Bytes sent = tamper || lie ? tampered(end, data)
                                     : base::Bytes(data.begin(), data.begin() + static_cast<std::ptrdiff_t>(taken));
    world_.send(*this, end.peer, [this, link, other = *end.other, sent = std::move(sent)](Node& there) {
        const auto theirs = there.ends_.find(other);
        if (theirs != there.ends_.end() && theirs->second.peer == index && theirs->second.other == link)
            there.engine->links().on_data(other, sent);
    });
    return taken;
}

void World::Node::consume(LinkId link, std::size_t consumed) {
    const auto end = ends_.find(link);
    if (end == ends_.end()) return;
    world_.send(*this, end->second.peer, [other = *end->second.other, consumed](Node& there) {
        const auto theirs = there.ends_.find(other);
        if (theirs == there.ends_.end()) return;
        theirs->second.credit += consumed;
        if (std::exchange(theirs->second.is_blocked, false)) there.engine->links().on_writable(other);
    });
}

void World::Node::close(LinkId link) {
    const auto end = ends_.extract(link);
    if (end.empty() || !end.mapped().other) return;
    world_.send(*this, end.mapped().peer, [this, link, other = *end.mapped().other](Node& there) {
        const auto theirs = there.ends_.find(other);
        if (theirs == there.ends_.end() || theirs->second.peer != index || theirs->second.other != link) return;
        there.ends_.erase(theirs);
        there.engine->links().on_closed(other, {"reset"});
    });
}

void World::Node::report(Report report) {
    if (auto* op = std::get_if<DiskOp>(&report)) {
        ops_.push_back(std::move(*op));
        if (ops_.size() == 1) world_.later(*this, world_.rng.between({}, world_.disk_time), [this] { execute_next(); });
        return;
    }
    if (const auto* warning = std::get_if<Warning>(&report)) warnings.push_back(warning->text);
    if (const auto* trouble = std::get_if<LogTrouble>(&report)) {
        troubles[trouble->subject] = trouble->text;
        if (trouble->text.empty()) troubles.erase(trouble->subject);
    }
    if (listener) world_.later(*this, {}, [this, report = std::move(report)] { listener(report); });
}

void World::Node::execute_next() {
    if (is_disk_stuck) return;
    DiskOp op = std::move(ops_.front());
    if (disk_listener) disk_listener(op);
    ops_.pop_front();
    if (!ops_.empty()) world_.later(*this, world_.rng.between({}, world_.disk_time), [this] { execute_next(); });
    const bool fails = is_disk_full && !op.data.empty();
    if (fails) op.data.resize(op.data.size() / 2);
    DiskResult result = disk.execute(op);
    if (fails) result.error = base::Error{base::ErrorCode::exhausted, "No space left on device"};
    if (op.kind == DiskOp::Kind::read && !unreadable.empty() && op.path.find(unreadable) != std::string::npos)
        result = {op.number, base::Error{base::ErrorCode::failed, "Input/output error"}};
    bytes_read += result.data.size();
    engine->on_disk(std::move(result));
}

World::Node& World::add(Config config) {
    Node& node = *nodes_.emplace_back(std::make_unique<Node>(*this, nodes_.size(), std::move(config)));
    by_id_[node.key.id()] = node.index;
    return node;
}

void World::later(Node& node, base::Duration wait, std::function<void()> injection) {
    after(wait, [this, &node, life = node.incarnation, injection = std::move(injection)] {
        if (!node.engine || node.incarnation != life) return;
        injection();
        settle(node);
    });
}

void World::send(const Node& from, std::size_t to, std::function<void(Node&)> injection) {
    if (is_cut(from.index, to)) return;
    later(node(to), latency, [this, &from, to, life = from.incarnation, injection = std::move(injection)] {
        if (from.incarnation == life && !is_cut(from.index, to)) injection(node(to));
    });
}

void World::settle(Node& node) {
    for (int rounds = 0; node.engine->has_work(); ++rounds) {
        GRAPEVINE_ASSERT(rounds < 100'000, "the engine never comes to rest");
        node.engine->run();
    }
    if (std::exchange(node.announced_, node.engine->holdings()) != node.engine->holdings())
        for (const auto& other : nodes_)
            tell_of(*other, node, rng.between(latency, latency + 500ms));
    const auto due = node.engine->next_deadline();
    if (!due || (node.timer_ && *node.timer_ <= *due)) return;
    node.timer_ = due;
    later(node, std::max(*due, now_ + 1us) - now_, [&node, due] {
        if (node.timer_ == due) node.timer_.reset();
        node.engine->on_deadline();
    });
}

void World::tell_of(Node& observer, const Node& subject, base::Duration wait) {
    const auto is_hidden = [](const Node& one, const Node& from) {
        return !one.seen_by_.empty() && !one.seen_by_.contains(from.index);
    };
    if (&observer == &subject || !observer.engine || is_hidden(subject, observer) || is_hidden(observer, subject))
        return;
    later(observer, wait, [this, &observer, &subject] {
        const base::EndpointId& id = subject.key.id();
        if (!subject.engine || is_cut(observer.index, subject.index)) {
            observer.members_.erase(subject.index);
            return observer.engine->remove_holder(id);
        }
        observer.members_.insert(subject.index);
        observer.engine->on_peer_changed(id);
        observer.engine->set_holder(
            {id, subject.announced_, subject.incarnation, observer.is_remote || subject.is_remote});
    });
}

void World::start(Node& node) {
    ++node.incarnation;
    node.changed_at = now_;
    node.engine = std::make_unique<Engine>(node.config, node, node.key, node.rng_);
    node.engine->set_searching(true);
    node.engine->start();
    node.announced_ = node.engine->holdings();
    later(node, 1s, [&node] { node.engine->set_searching(!node.finds_mesh); });
    for (const auto& other : nodes_) {
        tell_of(*other, node, rng.between(latency, latency + 500ms));
        tell_of(node, *other, rng.between(latency, latency + 500ms));
    }
    settle(node);
}

void World::start_unseen(Node& node, std::set<std::size_t> but_by) {
    node.seen_by_ = std::move(but_by);
    start(node);
}

void World::renew(Node& node) {
    by_id_.erase(node.key.id());
    node.key = random_key(rng);
    node.disk = {};
    by_id_[node.key.id()] = node.index;
}

void World::break_links(Node& node, std::size_t peer) {
    if (!node.engine) return;
    for (const auto& [link, end] : node.ends_)
        if (end.peer == peer)
            later(node, rng.between(latency, kDeathNoticed), [&node, id = link] {
                if (node.ends_.erase(id) > 0) node.engine->links().on_closed(id, {"lost"});
            });
    for (auto& [link, end] : node.ends_)
        if (end.peer == peer) end.other = LinkId{};  // What is sent on it is lost, also after the cut has healed.
}

void World::crash(Node& node) {
    if (std::exchange(node.is_disk_stuck, false)) node.ops_.clear();
    if (!node.ops_.empty() && node.ops_.front().kind == DiskOp::Kind::write && rng.chance(0.8)) {
        DiskOp& op = node.ops_.front();
        if (rng.chance(0.7)) op.data.resize(rng.index(op.data.size() + 1));
        if (rng.chance(0.3)) std::fill_n(op.data.begin(), rng.index(op.data.size() + 1), 0);
        (void)node.disk.execute(op);
    }
    node.ends_.clear();
    node.engine.reset();
    ++node.incarnation;
    node.ops_.clear();
    node.members_.clear();
    node.troubles.clear();
    node.announced_ = {};
    node.timer_.reset();
    for (const auto& other : nodes_) {
        break_links(*other, node.index);
        tell_of(*other, node, kDeathNoticed);
    }
}

base::Status World::leave(Node& node) {
    node.engine->drain();
    settle(node);
    run_until([&] { return !node.engine->hand_over().is_waiting() && !node.engine->is_busy(); }, 2 * kHandOverMax);
    node.engine->stop();
    base::Status result = node.engine->hand_over().result();
    crash(node);
    return result;
}

void World::set_cut(std::size_t a, std::size_t b, bool cut) {
    if (a == b || cut == is_cut(a, b)) return;
    cut ? (void)cuts_.insert(std::minmax(a, b)) : (void)cuts_.erase(std::minmax(a, b));
    for (const auto& [one, other] : {std::pair(a, b), std::pair(b, a)}) {
        node(one).changed_at = now_;
        if (cut) break_links(node(one), other);
        // Others may keep the two in each other's directories.
        if (!cut || rng.chance(0.7)) tell_of(node(one), node(other), cut ? kDeathNoticed : latency);
    }
}

bool World::run_until(const std::function<bool()>& condition, base::Duration limit) {
    const base::TimePoint end = now_ + limit;
    while (!condition()) {
        if (injections_.empty() || injections_.begin()->first > end) {
            now_ = end;
            return false;
        }
        auto injection = injections_.extract(injections_.begin());
        now_ = injection.key();
        injection.mapped()();
    }
    return true;
}

void World::run_for(base::Duration time) {
    run_until([] { return false; }, time);
}

}  // namespace grapevine::services::topics

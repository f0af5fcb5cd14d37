#include "services/topics/topics.hpp"

#include <algorithm>
#include <utility>

#include "base/hashes.hpp"
#include "base/units.hpp"

namespace grapevine::services {

namespace {

// How long a new node waits for the rest of the directory. It comes within a few round trips. Our own choice.
constexpr base::Duration kFirstSync = std::chrono::seconds(1);

}  // namespace

Topics::Topics(const node::Context& context, transport::StreamTable& table, const Others& others, topics::Config config,
               std::function<void(topics::Report)> report)
    : context_(context),
      credentials_(others.credentials),
      lookups_(others.lookups),
      spans_(others.spans),
      report_(std::move(report)),
      streams_(table, *this),
      grants_(credentials_, context.key.id()),
      engine_(std::move(config), *this, context.key, context.rng),
      finder_(context, credentials_, lookups_, others.messenger, engine_) {
    // The holdings must be in the first digest, or the mesh would think that a restarted keeper has stopped keeping.
    offered_ = engine_.holdings();
    context_.kernel.offer(offered_);
    lookups_.on_backbone_change([this](const fabric::Effects& changes) {
        const auto is_news = [](const fabric::Effect& change) {
            return !std::holds_alternative<fabric::Refused>(change) &&
                   !std::holds_alternative<fabric::Broadcast>(change);
        };
        if (std::ranges::any_of(changes, is_news)) finder_.refresh();
    });
    credentials_.on_change([this] {
        finder_.refresh();
        check_own_grants();
        engine_.on_own_rights_changed();
        std::set<base::EndpointId> visitors;
        for (const auto& [link, carrier] : carriers_)
            if (!carrier.is_dialled && !carrier.is_of_mesh) visitors.insert(carrier.peer);
        for (const base::EndpointId& visitor : visitors)
            engine_.on_peer_changed(visitor);
    });
    credentials_.on_removal([this](const base::EndpointId& node, bool by_this_mesh) {
        const auto keeper = engine_.state().keepers().find(node);
        const bool is_remote = keeper != engine_.state().keepers().end() && keeper->second.is_remote;
        if (!credentials_.is_member(node) && (by_this_mesh || is_remote)) engine_.forget_keeper(node);
        is_stale_ = true;  // It may have been the last seed.
    });
}

void Topics::on_start() {
    started_ = now();
    if (!engine_.config().keep.empty()) joined_at_ = now() + topics::kAnswerPatience;
    is_stale_ = true;
    finder_.refresh();
    check_own_grants();
    engine_.start();
}

void Topics::check_own_grants() {
    if (auto patterns = grants_.own_publish_grants()) engine_.set_publish_grants(std::move(*patterns));
    if (const auto ticket = wire::read_ticket(credentials_.own_ticket());
        ticket && std::exchange(own_grants_, ticket->value.topics) != ticket->value.topics)
        engine_.holder().on_own_grants_changed();
    std::string text;
    for (const std::string& pattern : engine_.config().keep)
        if (const auto may = grants_.may_anywhere(wire::TopicRight::keep, pattern); !may)
            text = may.error().message + "; this keeper copies nothing";
    if (std::exchange(keep_denial_, text) != text) report(topics::LogTrouble{"keeper", text});
}

std::uint64_t Topics::unix_ms() const {
    if (context_.config.admission.wall) return context_.config.admission.wall(now()).unix_ms;
    return context_.config.started_unix_ms + static_cast<std::uint64_t>(base::in_ms(now() - started_));
}

base::Result<wire::Position> Topics::publish(std::string_view topic, const wire::EventHeaders& headers,
                                             base::ByteView payload, std::optional<topics::AckRequest> ack,
                                             base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    const auto traced = spans_.publishing(topic, headers, payload.size(), now);
    return engine_.publish(topic, traced ? *traced : headers, payload, ack);
}

void Topics::withdraw(std::uint64_t client, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    engine_.withdraw(client);
}

base::Result<topics::SubscriptionId> Topics::subscribe(wire::Cursor cursor, wire::ReaderRole role,
                                                       base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    if (const auto valid = wire::check_pattern(cursor.pattern); !valid) return tl::unexpected(valid.error());
    const auto has = [&](wire::TopicRight right) { return grants_.may_anywhere(right, cursor.pattern); };
    if (const auto may = topics::may_read(role, has); !may) return tl::unexpected(may.error());
    finder_.refresh();
    return engine_.subscribe(std::move(cursor), role);
}

base::Status Topics::may_subscribe(const std::string& pattern) {
    const base::Status valid = wire::check_pattern(pattern);
    return valid ? grants_.may_anywhere(wire::TopicRight::subscribe, pattern) : valid;
}

base::Result<topics::SubscriptionId> Topics::join(topics::Membership membership, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    if (const auto may = may_subscribe(membership.pattern); !may) return tl::unexpected(may.error());
    finder_.refresh();
    return engine_.join(std::move(membership));
}

void Topics::settle(topics::SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why,
                    base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    engine_.settle(id, receipt, outcome, why);
}

base::Status Topics::inquire(topics::GroupQuery query, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    if (auto may = may_subscribe(query.request.pattern); !may && query.request.pattern != "**") return may;
    finder_.refresh();
    query.done = [this, done = std::move(query.done)](const topics::GroupReport& report) {
        finder_.refresh();
        done(report);
    };
    return engine_.inquire(std::move(query));
}

void Topics::unsubscribe(topics::SubscriptionId id, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    engine_.unsubscribe(id);
    finder_.refresh();
}

std::optional<topics::Item> Topics::next(topics::SubscriptionId id) {
    auto item = engine_.next(id);
    if (const auto* event = item ? std::get_if<topics::Event>(&*item) : nullptr)
        spans_.received(event->log->publisher, event->content, now());
    return item;
}

base::Result<topics::Purged> Topics::purge(const topics::Purge& what, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    return engine_.purge(what);
}

bool Topics::forget_keeper(const base::EndpointId& id, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    return engine_.forget_keeper(id);
}

void Topics::on_disk(topics::DiskResult result, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    engine_.on_disk(std::move(result));
}

bool Topics::is_in_closed_mesh(const base::EndpointId& holder) const {
    const auto remote = is_member(holder) ? std::nullopt : finder_.remote(holder);
    return remote ? remote->is_closed : credentials_.authority().has_value();
}

base::ByteView Topics::ticket_of(const base::EndpointId& node) const {
    if (node == context_.key.id()) return credentials_.own_ticket();
    if (const wire::Digest* digest = context_.kernel.digest_of(node)) return digest->ticket;
    const auto remote = remote_tickets_.find(node);
    if (remote != remote_tickets_.end()) return remote->second;
    // A leaf may be reading from a member whose digest its parent has just withdrawn.
    const auto is_its_link = [&](const auto& entry) {
        return entry.second.peer == node && (!entry.second.is_dialled || context_.config.is_leaf);
    };
    return std::ranges::any_of(carriers_, is_its_link) ? credentials_.ticket_of(node) : base::ByteView();
}

// The ticket proves nothing, since it may be revoked. It only makes this node ask those that would know.
bool Topics::drop_if_outdated(const base::EndpointId& holder, base::ByteView shown) {
    if (std::ranges::equal(shown, ticket_of(holder))) return false;
    const auto known = wire::read_ticket(ticket_of(holder)), other = wire::read_ticket(shown);
    if (!known || !other || known->value.topics == other->value.topics || !wire::is_behind(known->value, other->value))
        return false;
    if (context_.directory.find(holder) == nullptr) lookups_.forget(holder);
    return true;
}

// This node's own right may also come from a visitor ticket, which lets it keep the logs of another mesh.
topics::Cover Topics::cover(const base::EndpointId& holder, wire::TopicRight right, std::string_view pattern) {
    if (!is_in_closed_mesh(holder)) return topics::Cover::all;
    if (holder == context_.key.id() && grants_.may_anywhere(right, pattern)) return topics::Cover::all;
    return grants_.cover(ticket_of(holder), holder, right, pattern);
}

bool Topics::proves(const base::EndpointId& holder, base::ByteView ticket, const base::EndpointId& publisher,
                    std::string_view topic) {
    if (!is_in_closed_mesh(holder)) return true;
    if (topic.empty()) return grants_.is_known(ticket, publisher);
    return grants_.cover(ticket, publisher, wire::TopicRight::publish, topic) == topics::Cover::all;
}

base::Status Topics::check_peering(const base::EndpointId& holder, std::string_view pattern) {
    return grants_.check_peering(ticket_of(holder), wire::TopicRight::publish, pattern);
}

// The holdings that a member advertises, limited to what its ticket allows it to keep.
wire::Holdings Topics::granted_holdings(const base::EndpointId& id, const wire::Digest& digest) {
    wire::Holdings holdings = digest.holdings;
    holdings.elsewhere = 0;
    holdings.sole.bits &= holdings.retired.bits;
    if ((holdings.keeps.empty() && holdings.retired.empty()) || !is_in_closed_mesh(id)) return holdings;
    wire::TenantSet granted;
    if (const auto ticket = wire::read_ticket(digest.ticket))
        for (const wire::TopicGrant& grant : ticket->value.topics)
            if (grant.right == wire::TopicRight::keep) granted.add(wire::tenant_of(grant.pattern));
    holdings.keeps.bits &= granted.bits;
    holdings.retired.bits &= granted.bits;
    holdings.sole.bits &= granted.bits;
    return holdings;
}

void Topics::on_member(const base::EndpointId& id) {
    const directory::Entry* entry = context_.directory.find(id);
    if (id == context_.key.id()) return;
    const bool is_gateway = entry != nullptr && entry->digest().type == node::kGatewayType;
    finder_.on_gateway(id, is_gateway ? entry->digest().holdings.elsewhere : 0);
    if (entry == nullptr) return engine_.remove_holder(id);
    const wire::Digest& digest = entry->digest();
    engine_.on_peer_changed(id);
    const bool is_seed =
        is_leaf() ? is_parent(id) : std::ranges::count(context_.config.seeds, id, &wire::EndpointAddr::id) > 0;
    const wire::Holdings holdings = granted_holdings(id, digest);
    const std::uint64_t version = holdings.all().empty() ? 0 : base::siphash({}, digest.ticket);
    topics::HolderInfo holder{id, holdings, digest.started_unix_ms ^ version, false, is_seed, {}, false, is_parent(id)};
    holder.has_leaves = !digest.leaf_types.empty();
    engine_.set_holder(holder);
}

bool Topics::is_parent(const base::EndpointId& peer) const {
    return is_leaf() && std::ranges::count(context_.kernel.mesh_neighbors(), peer) > 0;
}

bool Topics::is_own_leaf(const base::EndpointId& peer) const {
    const node::Contact* contact = context_.contacts.find(peer);
    return contact != nullptr && contact->is_attached();
}

void Topics::on_contact_changed(const node::ContactChanged& change) {
    if (change.source != node::ContactSource::attached) return;
    topics::HolderInfo leaf{change.id, {}};
    if (is_own_leaf(change.id)) {
        const wire::Digest& digest = context_.contacts.find(change.id)->digest;
        leaf.holdings.publishes = digest.holdings.publishes;
        leaf.holdings.wants_all_keepers = digest.holdings.wants_all_keepers;
        leaf.type = digest.type;
        leaf.version = digest.started_unix_ms ^ base::siphash({}, digest.ticket);
        leaf.is_attached = true;
        engine_.on_peer_changed(change.id);
    }
    engine_.set_leaf(leaf);
}

void Topics::on_directory_changed(const directory::Effects& changes) {
    for (const directory::Effect& change : changes) {
        if (const auto* added = std::get_if<directory::EntryAdded>(&change)) on_member(added->id);
        if (const auto* updated = std::get_if<directory::EntryUpdated>(&change)) on_member(updated->id);
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change)) {
            on_member(removed->id);
            if (removed->cause == directory::RemovalCause::left) engine_.holder().on_peer_left(removed->id);
        }
    }
    if (std::exchange(is_alone_, context_.directory.size() <= 1) == is_alone_) return;
    if (!is_alone_) joined_at_ = is_leaf() ? now() : now() + kFirstSync;  // A leaf gets its view at once.
    is_stale_ = true;
}

// A keeper without seeds is the rendezvous point of its mesh, so it stops counting as joining even if it stays alone.
// The other nodes are then down, and it already knows which of them are keepers.
bool Topics::is_joining() const {
    const node::MeshConfig& config = context_.config;
    const bool has_seed = std::ranges::any_of(config.seeds, [&](const auto& seed) {
        return seed.id != context_.key.id() && (!is_alone_ || !credentials_.is_removed(seed.id));
    });
    if (!has_seed && config.known.members.empty() && !is_leaf()) return false;
    return joined_at_ || (is_alone_ && (has_seed || engine_.config().keep.empty()));
}

std::vector<std::string> Topics::unreached(const wire::Patterns& patterns) const {
    if (is_joining()) return {"this node is looking for its mesh"};
    return finder_.unreached(patterns);
}

// Readers in other meshes do not remember this mesh's keepers. So a gateway advertises the tenants of absent keepers as
// its own, which makes those readers ask it and learn of the absence. In a fabric it advertises them even before a
// keeper is absent. Otherwise its digest would change only after the keeper had left the list of holders.
wire::Holdings Topics::own_holdings() const {
    wire::Holdings holdings = engine_.holdings();
    if (context_.config.type != node::kGatewayType) return holdings;
    const auto& meshes = lookups_.backbone().table().meshes();
    const bool is_in_fabric = meshes.size() > meshes.count(context_.config.mesh);
    for (const auto& [id, keeper] : engine_.state().keepers())
        if (!keeper.is_remote && (is_in_fabric || !is_member(id))) holdings.publishes.add(keeper.awaited());
    return holdings;
}

bool Topics::wants_to_write() const {
    wire::Holdings held = own_holdings();
    held.elsewhere = offered_.elsewhere;
    const bool has_news = is_stale_ || finder_.has_work() || held != offered_;
    return (has_news && !context_.kernel.has_left()) || !failed_.empty() || engine_.has_work();
}

void Topics::write_more() {
    for (const auto& [link, end] : std::exchange(failed_, {}))
        engine_.links().on_closed(link, end);
    if (!context_.kernel.has_left()) {
        wire::Holdings holdings = own_holdings();
        holdings.elsewhere = finder_.has_work() ? finder_.elsewhere() : offered_.elsewhere;
        if (finder_.has_work() || std::exchange(is_stale_, false)) {
            finder_.run();
            engine_.set_searching(is_joining() || finder_.is_searching());
        }
        if (std::exchange(offered_, holdings) != holdings) context_.kernel.offer(holdings);
    }
    engine_.run();
    advance_surveys();
}

void Topics::survey(const TopicSurvey::Request& request, base::TimePoint now) {
    const node::Kernel::Input input(context_.kernel, now);
    surveys_.emplace_back(*this, request, now);
    advance_surveys();
}

void Topics::advance_surveys() {
    surveys_.remove_if([this](TopicSurvey& survey) { return survey.advance(now()); });
}

void Topics::on_deadline(base::Now now, node::Work& /*work*/) {
    engine_.on_deadline();
    finder_.on_deadline();
    advance_surveys();
    if (!joined_at_ || *joined_at_ > now) return;
    joined_at_.reset();
    is_stale_ = true;
}

std::optional<base::TimePoint> Topics::next_deadline() const {
    const auto next = base::earliest(base::earliest(engine_.next_deadline(), finder_.next_deadline()), joined_at_);
    return surveys_.empty() ? next : base::earliest(next, surveys_.front().deadline());
}

void Topics::add_counters(std::vector<node::NamedCounter>& counters) const {
    append(counters, "events.", engine_.counters());
    std::uint64_t bytes = 0;
    for (const auto& [id, log] : engine_.store().logs())
        bytes += log.bytes + log.retained_bytes();
    const wire::Shortfall lack = engine_.shortfall();
    node::append(counters, "events.",
                 {{"missing", lack.missing},
                  {"under_copied", lack.under_copied},
                  {"uncopied", lack.uncopied},
                  {"uncopied_age_s", lack.uncopied_age_s},
                  {"links", carriers_.size()},
                  {"stored_bytes", bytes},
                  {"unwritten_bytes", engine_.store().unwritten_bytes()}});
    for (const auto& [group, lag] : engine_.group_lags())
        counters.push_back({"events.group_lag." + group, lag});
}

}  // namespace grapevine::services

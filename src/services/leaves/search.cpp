#include "services/leaves/search.hpp"

#include <algorithm>

#include "kernel/wire/names.hpp"

namespace grapevine::services::leaves {

namespace {

// A node that is named alone is asked for a service even if its digest lacks it.
bool is_sought(const wire::Digest& digest, std::string_view name) {
    const auto [node, service] = wire::split_service(name);
    const auto parts = wire::split_name(node);
    return !service || !parts || !parts->digits.empty() || parts->type != digest.type ||
           std::ranges::count(digest.services, *service) > 0;
}

}  // namespace

Search::Search(const node::Context& context, node::Attachments& attachments, const Credentials& credentials,
               const Parent& parent)
    : context_(context),
      attachments_(attachments),
      credentials_(credentials),
      parent_(parent),
      later_(context.work, [](std::vector<std::function<void()>>& calls) {
          for (const auto& call : calls)
              call();
      }) {}

void Search::on_directory_changed(const directory::Effects& changes) {
    const auto note = [this](const base::EndpointId& id) {
        const directory::Entry* entry = context_.directory.find(id);
        if (entry == nullptr || entry->digest().leaf_types.empty()) return void(parents_.erase(id));
        const wire::TenantSet types = entry->digest().leaf_types;
        if (id != context_.directory.self() && std::exchange(parents_[id], types) != types) searched_.clear();
    };
    for (const directory::Effect& change : changes) {
        if (const auto* added = std::get_if<directory::EntryAdded>(&change)) note(added->id);
        if (const auto* updated = std::get_if<directory::EntryUpdated>(&change)) note(updated->id);
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change)) note(removed->id);
    }
}

// An earlier search no longer stands if its find was expelled or displaced.
void Search::on_contact_changed(const node::ContactChanged& change) {
    if (change.source == node::ContactSource::found && context_.contacts.find(change.id) == nullptr) searched_.clear();
}

bool Search::may_miss(std::string_view type) const {
    return context_.config.is_leaf ||
           std::ranges::any_of(parents_, [&](const auto& one) { return type.empty() || one.second.may_contain(type); });
}

std::vector<base::EndpointId> Search::parents_for(std::string_view name) const {
    if (context_.config.is_leaf) return context_.kernel.mesh_neighbors();
    const auto parts = wire::split_name(wire::split_service(name).node);
    const bool is_type =
        parts && (!parts->digits.empty() || !credentials_.authority() || context_.contacts.has_type(parts->type) ||
                  !context_.directory.of_type(parts->type).empty());
    std::vector<base::EndpointId> parents;
    for (const auto& [id, types] : parents_)
        if (!is_type || types.may_contain(parts->type)) parents.push_back(id);
    return parents;
}

bool Search::needs_search(std::string_view with_service, Reuse reuse) const {
    if (!may_miss({})) return false;
    const std::string_view name = wire::split_service(with_service).node;
    const auto parts = wire::split_name(name);
    if (parts ? parts->mesh != context_.config.mesh : !base::EndpointId::parse(name)) return false;
    if (const auto last = searched_.find(with_service); last != searched_.end()) {
        const base::Duration stands = last->second.has_found && reuse == Reuse::usual ? kFoundFor : kMissingFor;
        if (context_.kernel.now() < last->second.at + stands) return false;
    }
    // No node knows all leaves, so fewer digits than those of a leaf's name may also fit another parent's.
    const bool is_unique = !parts || parts->digits.size() >= wire::kLeafNameDigits;
    if (!std::holds_alternative<directory::NoSuchName>(context_.directory.resolve(name))) return false;
    const directory::Resolution known = is_unique ? context_.contacts.resolve(name) : directory::NoSuchName{};
    if (const auto* id = std::get_if<base::EndpointId>(&known))
        if (reuse == Reuse::usual || context_.contacts.find(*id)->is_attached()) return false;
    return context_.config.is_leaf || !parents_for(name).empty();
}

void Search::forget(const base::EndpointId& peer) {
    const node::Contact* contact = context_.contacts.find(peer);
    if (contact == nullptr || contact->is_attached()) return;
    // A search that has found it would end as if nobody had it.
    const auto may_have_found = [&](const auto& one) {
        return one.second.has_found && !one.second.waiting.empty() && one.second.began <= contact->known_at;
    };
    if (std::ranges::any_of(flights_, may_have_found)) return;
    attachments_.remove_contact(peer, node::ContactSource::found);
    searched_.clear();
}

void Search::search(std::string_view name, std::optional<base::TimePoint> deadline, OnDone done) {
    begin(
        {std::string(name), context_.config.is_leaf},
        [done = std::move(done)](const wire::FoundLeaves& answer) {
            done(answer.is_complete ? Completeness::all_answered : Completeness::some_missing);
        },
        deadline);
}

void Search::list(const std::optional<base::EndpointId>& after, base::TimePoint now, OnAnswer done) {
    const node::Kernel::Input input(context_.kernel, now);
    begin({"", context_.config.is_leaf, after}, std::move(done));
}

void Search::begin(wire::FindLeaves query, OnAnswer done, std::optional<base::TimePoint> deadline) {
    const bool is_leaf = context_.config.is_leaf;
    const base::TimePoint ends_at =
        *base::earliest(deadline, context_.kernel.now() + (is_leaf ? kSearchOfLeafMax : kSearchMax));
    for (auto& [number, flight] : flights_)
        if (flight.query == query && !flight.waiting.empty() && flight.ends_at <= ends_at)
            return flight.waiting.push_back(std::move(done));
    Flight flight{std::move(query), ends_at};
    flight.began = context_.kernel.now();
    flight.waiting.push_back(std::move(done));
    flight.unasked = parents_for(flight.query.name);
    if (flight.query.name.empty()) flight.answer = parent_.list(flight.query.after);
    const bool is_busy = flights_.size() >= kSearchesMax;
    ++(is_busy ? counters_.busy : counters_.searches);
    if (is_busy || context_.kernel.has_left() || (is_leaf && flight.unasked.empty())) {
        flight.answer.is_complete = false;
        return conclude(flight);
    }
    flights_.emplace(++last_flight_, std::move(flight));
    advance(last_flight_);
}

void Search::advance(std::uint64_t number) {
    Flight& flight = flights_.at(number);
    for (; !flight.unasked.empty() && flight.open < kAskedAtOnce; flight.unasked.pop_back(), ++flight.open) {
        const node::ExchangeId exchange = context_.work.next_exchange();
        asked_[exchange] = number;
        context_.work.tell(node::BeginExchange{exchange, flight.unasked.back(), wire::frame_of(flight.query),
                                               node::Last::yes, node::SessionChoice::any, true,
                                               context_.kernel.now() + kSearchOfLeafMax});
    }
    if (flight.open > 0) return;
    if (flight.answer.is_complete && !flight.is_partial) drop_unconfirmed(flight);
    conclude(flight);
    flights_.erase(number);
}

void Search::drop_unconfirmed(const Flight& flight) {
    const std::string_view name = wire::split_service(flight.query.name).node;
    std::vector<base::EndpointId> asked_for;
    if (const auto id = base::EndpointId::parse(name)) asked_for.push_back(*id);
    if (const auto parts = wire::split_name(name))
        context_.contacts.each_named(parts->type, parts->digits, [&](const base::EndpointId& id, const auto& contact) {
            if (!contact.is_attached()) asked_for.push_back(id);
            return true;
        });
    for (const base::EndpointId& id : asked_for)
        if (const node::Contact* contact = context_.contacts.find(id); contact && contact->known_at < flight.began)
            forget(id);
}

void Search::conclude(Flight& flight) {
    if (flight.waiting.empty()) return;
    if (flight.open > 0) flight.answer.is_complete = false;
    if (!flight.query.name.empty() && (flight.has_found || flight.answer.is_complete)) {
        if (searched_.size() >= kSearchesMax) searched_.clear();
        searched_[flight.query.name] = {context_.kernel.now(), flight.has_found};
    }
    for (OnAnswer& done : std::exchange(flight.waiting, {}))
        later_->emplace_back([done = std::move(done), answer = flight.answer] { done(answer); });
}

// A page is full if there are more rows, so the first kLeafRowsMax of all pages leave none out. A leaf that has moved
// is listed by both parents for a while, and counts where it was heard last.
void Search::take(Flight& flight, const base::EndpointId& from, wire::FoundLeaves answer) {
    wire::FoundLeaves& all = flight.answer;
    all.is_complete = all.is_complete && answer.is_complete;
    flight.is_partial = flight.is_partial || answer.digests.size() == wire::kFoundDigestsMax;
    for (const base::Bytes& envelope : answer.digests) {
        const auto id = attachments_.add_contact(from, envelope, node::ContactSource::found);
        if (!id) ++counters_.lies;
        const wire::Digest* digest = id ? context_.kernel.digest_of(*id) : nullptr;
        if (digest != nullptr && is_sought(*digest, flight.query.name) && !std::exchange(flight.has_found, true))
            flight.ends_at = std::min(flight.ends_at, context_.kernel.now() + kGathering);
    }
    if (!flight.query.name.empty()) return;
    for (wire::LeafRow& row : answer.rows) {
        if (!context_.config.is_leaf) row.parent = from;
        if (row.id > flight.query.after) all.rows.push_back(std::move(row));
    }
    std::ranges::sort(all.rows, {}, [](const wire::LeafRow& row) { return std::pair(row.id, row.quiet_ms); });
    const auto repeated = std::ranges::unique(all.rows, {}, &wire::LeafRow::id);
    all.rows.erase(repeated.begin(), repeated.end());
    all.has_more = (all.has_more || answer.has_more || all.rows.size() > wire::kLeafRowsMax) &&
                   all.rows.size() >= wire::kLeafRowsMax;
    all.rows.resize(std::min(all.rows.size(), wire::kLeafRowsMax));
}

std::vector<base::EndpointId> Search::known_as(const std::string& name, Whose whose) const {
    std::vector<base::EndpointId> ids;
    const auto add = [&](const base::EndpointId& id) {
        const node::Contact* contact = context_.contacts.find(id);
        const bool is_known = whose == Whose::all ? context_.kernel.digest_of(id) != nullptr
                                                  : contact != nullptr && contact->is_attached();
        if (is_known && ids.size() < wire::kFoundDigestsMax && std::ranges::count(ids, id) == 0) ids.push_back(id);
        return ids.size() < wire::kFoundDigestsMax;
    };
    const std::string_view node = wire::split_service(name).node;
    const auto parts = wire::split_name(node);
    if (const auto id = base::EndpointId::parse(node)) add(*id);
    if (!parts || parts->mesh != context_.config.mesh) return ids;
    if (parts->digits.empty()) std::ranges::for_each(credentials_.hosts_called(std::string(parts->type)), add);
    std::vector<base::EndpointId> members = context_.directory.of_type(parts->type);
    std::erase_if(members, [&](const base::EndpointId& id) { return !wire::begins_with(id, parts->digits); });
    context_.rng.shuffle(members);
    base::EndpointId first;
    context_.rng.fill(first.bytes);
    // Those that offer the service come first, because the asker gets only a few.
    for (const bool must_offer : {true, false}) {
        for (const base::EndpointId& id : members)
            if (!must_offer || is_sought(*context_.kernel.digest_of(id), name)) add(id);
        context_.contacts.each_named(
            parts->type, parts->digits,
            [&](const base::EndpointId& id, const node::Contact& contact) {
                return (must_offer && !is_sought(contact.digest, name)) || add(id);
            },
            first);
    }
    return ids;
}

void Search::serve(node::ExchangeId exchange, const wire::FindLeaves& query) {
    const Whose whose = query.is_everywhere ? Whose::all : Whose::own_leaves;
    if (whose == Whose::own_leaves || (!query.name.empty() && !needs_search(query.name, Reuse::briefly)))
        return answer(exchange, query.name, whose,
                      query.name.empty() ? parent_.list(query.after) : wire::FoundLeaves{});
    begin({query.name, false, query.after}, [this, exchange, name = query.name](const wire::FoundLeaves& found) {
        answer(exchange, name, Whose::all, found);
    });
}

void Search::answer(node::ExchangeId exchange, const std::string& name, Whose whose, wire::FoundLeaves found) {
    for (const base::EndpointId& id : known_as(name, whose)) {
        const directory::Entry* member = whose == Whose::all ? context_.directory.find(id) : nullptr;
        found.digests.push_back(member != nullptr ? member->envelope() : context_.contacts.find(id)->envelope);
    }
    context_.work.tell(node::SendFrame{exchange, wire::frame_of(found)});
}

void Search::on_wake(const node::Peer& from, const wire::WakeLeaf& wake) {
    const auto send = [this](const base::EndpointId& to, wire::MeshFrame frame) {
        context_.work.tell(node::BeginExchange{context_.work.next_exchange(), to, std::move(frame), node::Last::yes,
                                               node::SessionChoice::any, true});
    };
    const bool is_passed_on = wake.caller != from.id;
    if (context_.config.is_leaf || (is_passed_on && context_.directory.find(from.id) == nullptr)) return;
    const node::Contact* leaf = context_.contacts.find(wake.leaf);
    if (leaf != nullptr && leaf->is_attached()) return send(wake.leaf, wire::PunchMe{wake.caller, wake.addresses});
    if (is_passed_on) return;
    search(wake.leaf.hex(), {}, [this, wake, send](Completeness) {
        if (const node::Contact* found = context_.contacts.find(wake.leaf))
            for (const base::EndpointId& parent : found->parents)
                send(parent, wire::frame_of(wake));
    });
}

std::optional<node::Terms> Search::terms(const wire::MeshFrame& frame) const {
    if (wire::service_frame(frame, wire::kWakeLeafKind) != nullptr) return node::Terms{node::FrameClass::probe};
    if (wire::service_frame(frame, wire::kFindLeavesKind) != nullptr)
        return node::Terms{node::FrameClass::lookup, true};
    return wire::service_frame(frame, wire::kFoundLeavesKind) != nullptr ? std::optional(node::Terms{}) : std::nullopt;
}

void Search::on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint,
                      node::Work& work) {
    const auto violate = [&](std::string rule) {
        work.tell(node::EndExchange{exchange, node::EndCause::violated, std::move(rule)});
    };
    const auto& own = std::get<wire::ServiceFrame>(frame);
    if (own.kind == wire::kWakeLeafKind) {
        const auto wake = wire::decode_wake_leaf(own.message);
        if (!wake) return violate(wake.error().message);
        on_wake(from, *wake);
        return work.tell(node::EndExchange{exchange});
    }
    if (own.kind == wire::kFindLeavesKind) {
        const auto query = wire::decode_find_leaves(own.message);
        if (!query || exchange.is_ours()) return violate(query ? "a query as an answer" : query.error().message);
        const node::Contact* asker = context_.contacts.find(from.id);
        if (context_.config.is_leaf || (query->is_everywhere && (asker == nullptr || !asker->is_attached())))
            return work.tell(node::EndExchange{exchange, node::EndCause::refused});
        return serve(exchange, *query);
    }
    auto found = wire::decode_found_leaves(own.message);
    if (!found || !asked_.contains(exchange)) return violate(found ? "an unsolicited answer" : found.error().message);
    const std::uint64_t number = asked_.extract(exchange).mapped();
    --flights_.at(number).open;
    take(flights_.at(number), from.id, std::move(*found));
    advance(number);
}

void Search::on_exchange_over(const base::EndpointId&, node::ExchangeId exchange, std::string_view, base::TimePoint,
                              node::Work&) {
    const auto asked = asked_.extract(exchange);
    if (asked.empty()) return;
    ++counters_.unanswered;
    Flight& flight = flights_.at(asked.mapped());
    --flight.open;
    flight.answer.is_complete = false;
    advance(asked.mapped());
}

void Search::on_deadline(base::Now now, node::Work& /*work*/) {
    for (auto& [number, flight] : flights_)
        if (flight.ends_at <= now) conclude(flight);
}

std::optional<base::TimePoint> Search::next_deadline() const {
    std::optional<base::TimePoint> deadline;
    for (const auto& [number, flight] : flights_)
        if (!flight.waiting.empty()) deadline = base::earliest(deadline, flight.ends_at);
    return deadline;
}

void Search::on_leave() {
    for (auto& [number, flight] : flights_)
        conclude(flight);
}

void Search::add_counters(std::vector<node::NamedCounter>& counters) const {
    node::append(counters, "leaves.", counters_);
}

}  // namespace grapevine::services::leaves

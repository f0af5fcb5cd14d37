// Carries each link of the engine on a stream of its own.

#include <algorithm>
#include <utility>

#include "services/common/access_rules.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::services {

namespace {

constexpr std::uint64_t kResetCatchingUp = 3;  // Follows transport::kCloseRefused.

}  // namespace

// A holder is passed over for its grants only by a digest that is fresh.
void Topics::dial(LinkId link, const base::EndpointId& peer, const wire::Patterns& wanted) {
    carriers_.emplace(link, Carrier{peer});
    if (credentials_.is_catching_up()) return fail(link, {std::string(kCatchingUpRefusal)});
    const wire::Digest* known = context_.kernel.digest_of(peer);
    const bool is_cached = context_.directory.find(peer) == nullptr && !is_own_leaf(peer);
    if (known != nullptr && !(is_cached && holds_none(peer, *known, wanted))) return connect(link, *known, wanted);
    const auto remote = known == nullptr ? finder_.remote(peer) : std::nullopt;
    if (!remote && !may_find(peer)) return fail(link, {"it is not in the directory"});
    if (!remote)
        return lookups_.locator().search(peer.hex(), {}, [this, link, peer, wanted](Locator::Completeness) {
            if (!carriers_.contains(link)) return;
            const wire::Digest* digest = context_.kernel.digest_of(peer);
            digest != nullptr ? connect(link, *digest, wanted) : fail(link, {"no parent knows it"});
        });
    look_up(link, remote->name, wanted, true);
}

void Topics::look_up(LinkId link, const std::string& name, const wire::Patterns& wanted, bool may_be_cached) {
    lookups_.find(name, Lookups::Traced::no, [=, this](const fabric::Outcome& outcome) {
        if (!carriers_.contains(link)) return;
        if (outcome.verdict != fabric::LookupStatus::found || outcome.candidates.empty())
            return fail(link, {"the lookup in its mesh has failed: " + std::string(fabric::name(outcome.verdict))});
        const base::EndpointId peer = carriers_.at(link).peer;
        const wire::Digest& digest = outcome.candidates.front().digest;
        if (!may_be_cached || !holds_none(peer, digest, wanted)) return connect(link, digest, wanted);
        lookups_.forget(peer);
        look_up(link, name, wanted, false);
    });
}

// A gateway needs no grant to tell of absent keepers, and its holdings do not change when it gets their leaves.
bool Topics::may_hold(const base::EndpointId& holder, const wire::Digest& digest, std::string_view pattern) {
    const auto has = [&](auto right) {
        return grants_.cover(digest.ticket, holder, right, pattern) != topics::Cover::none;
    };
    const bool may_refer = !digest.leaf_types.empty() || is_parent(holder) || digest.type == node::kGatewayType;
    return has(wire::TopicRight::publish) || has(wire::TopicRight::keep) || may_refer;
}

bool Topics::holds_none(const base::EndpointId& holder, const wire::Digest& digest, const wire::Patterns& wanted) {
    return !wanted.empty() && is_in_closed_mesh(holder) &&
           std::ranges::none_of(wanted, [&](const std::string& pattern) { return may_hold(holder, digest, pattern); });
}

// For a holder in our mesh, also checks our own right to read, because we may have it only in another mesh.
bool Topics::may_serve(const base::EndpointId& holder, const wire::Digest& digest, std::string_view pattern) {
    using enum wire::TopicRight;
    const auto may_read = [&](auto right) { return grants_.may(context_.key.id(), right, pattern).has_value(); };
    return may_hold(holder, digest, pattern) && (!is_member(holder) || may_read(subscribe) || may_read(keep));
}

void Topics::connect(LinkId link, const wire::Digest& digest, const wire::Patterns& wanted) {
    Carrier& carrier = carriers_.at(link);
    if (context_.kernel.has_left()) return fail(link, {"this node has left"});
    if (!wanted.empty() && is_in_closed_mesh(carrier.peer) &&
        std::ranges::none_of(wanted,
                             [&](const std::string& pattern) { return may_serve(carrier.peer, digest, pattern); })) {
        const base::Status may = wanted.size() == 1 ? may_subscribe(wanted[0]) : base::Status();
        return fail(link, {may ? "" : may.error().message, true});
    }
    if (context_.directory.find(carrier.peer) == nullptr && !is_own_leaf(carrier.peer))
        remote_tickets_[carrier.peer] = digest.ticket;
    carrier.is_dialled = true;
    dialled_[carrier.peer].insert(link);
    unopened_.insert(link);
    streams_.connect(carrier.peer);
    open_streams();
}

void Topics::open_streams() {
    std::erase_if(unopened_, [&](LinkId link) {
        Carrier& carrier = carriers_.at(link);
        const auto session = streams_.session_to(carrier.peer);
        if (!session) return false;
        const auto stream = streams_.open(*session, transport::kStreamsReserved);
        if (!stream) return false;
        streams_.isolate(*stream);
        carrier.stream = *stream;
        by_stream_[*stream] = link;
        engine_.links().on_opened(link);
        return true;
    });
}

// The streams would survive an outage, but failing them lets the engine try another holder.
void Topics::on_session_down(const transport::SessionDown& session) {
    const auto links = dialled_.find(session.peer);
    if (links == dialled_.end()) return;
    if (context_.directory.find(session.peer) == nullptr) lookups_.forget(session.peer);
    for (const LinkId link : std::set(links->second))
        fail(link, {session.error});
}

bool Topics::on_incoming(StreamId id, const transport::Sender& from, std::uint8_t /*tag*/) {
    if (credentials_.is_catching_up()) return abort(id, kResetCatchingUp), true;
    const auto link = engine_.links().accept(from.peer);
    if (!link) return false;
    streams_.isolate(id);
    carriers_.emplace(*link, Carrier{from.peer, false, id, 0, from.standing == node::PeerRole::member});
    by_stream_[id] = *link;
    return true;
}

// Between full members only the directory counts, because it tells each of the other's restart.
bool Topics::is_of_mesh(const base::EndpointId& peer) const {
    return is_member(peer) || (lookups_.locator().may_miss({}) && std::ranges::any_of(carriers_, [&](const auto& one) {
                                   return one.second.is_of_mesh && one.second.peer == peer;
                               }));
}

void Topics::on_data(const quic::StreamData& event) {
    const StreamId id{event.connection, event.stream};
    const auto found = by_stream_.find(id);
    if (found == by_stream_.end()) return streams_.consume(id, event.data.size());
    const LinkId link = found->second;
    carriers_.at(link).unconsumed += event.data.size();
    engine_.links().on_data(link, event.data);
    if (event.fin) fail(link, {"it has closed the stream"});
}

void Topics::on_writable(StreamId id) {
    if (const auto link = by_stream_.find(id); link != by_stream_.end()) engine_.links().on_writable(link->second);
}

void Topics::on_aborted(StreamId id, std::uint64_t code) {
    if (const auto link = by_stream_.find(id); link != by_stream_.end())
        fail(link->second, {std::string(code == kResetCatchingUp ? kCatchingUpRefusal : "the stream was reset")});
}

void Topics::abort(StreamId id, std::uint64_t code) {
    streams_.reset(id, code);
    streams_.stop(id, code);
    streams_.let_idle(id);
}

std::size_t Topics::write(LinkId link, base::ByteView data) {
    const auto carrier = carriers_.find(link);
    if (carrier == carriers_.end()) return 0;
    const auto written = streams_.write(*carrier->second.stream, data);
    if (!written) fail(link, {written.error().message});
    return written.value_or(0);
}

void Topics::consume(LinkId link, std::size_t bytes) {
    const auto carrier = carriers_.find(link);
    if (carrier == carriers_.end()) return;
    carrier->second.unconsumed -= bytes;
    streams_.consume(*carrier->second.stream, bytes);
}

void Topics::close(LinkId link) {
    const auto found = carriers_.extract(link);
    if (found.empty()) return;
    const Carrier& carrier = found.mapped();
    unopened_.erase(link);
    if (carrier.stream) {
        by_stream_.erase(*carrier.stream);
        streams_.consume(*carrier.stream, carrier.unconsumed);
        abort(*carrier.stream, 0);
    }
    if (!carrier.is_dialled) return;
    std::set<LinkId>& links = dialled_.at(carrier.peer);
    links.erase(link);
    if (!links.empty()) return;
    dialled_.erase(carrier.peer);
    remote_tickets_.erase(carrier.peer);
    streams_.release(carrier.peer);
}

void Topics::fail(LinkId link, topics::LinkEnd end) {
    close(link);
    failed_.emplace_back(link, std::move(end));
}

}  // namespace grapevine::services

#include "services/leaves/parent.hpp"

#include <algorithm>
#include <limits>

#include "base/units.hpp"
#include "services/common/access_rules.hpp"

namespace grapevine::services::leaves {

namespace {

constexpr base::Duration kFullShownFor = std::chrono::minutes(1);  // Twice the longest backoff of a leaf.

}  // namespace

Parent::Parent(const node::Context& context, transport::StreamTable& table, node::Attachments& attachments,
               Credentials& credentials)
    : context_(context), attachments_(attachments), credentials_(credentials), streams_(table, *this) {
    credentials.on_any_record([this](base::ByteView record) {
        if (!attached_.empty())
            send_to_all(wire::encode_leaf_frame(wire::SignedUpdate{{record.begin(), record.end()}}));
    });
}

std::size_t Parent::limit() const {
    return context_.config.leaves_max.value_or(credentials_.authority() ? node::kLeavesMax : node::kLeavesOfOpenMesh);
}

// A session has one such stream at a time. A leaf that opens another has given up the first.
bool Parent::on_incoming(StreamId id, const transport::Sender& from, std::uint8_t /*tag*/) {
    if (!context_.kernel.is_within_rate(from.peer, node::FrameClass::hello)) return false;
    const auto former = links_.lower_bound({id.connection, {std::numeric_limits<std::int64_t>::min()}});
    if (former != links_.end() && former->first.connection == id.connection) close(StreamId(former->first));
    Link& link = links_.try_emplace(id, Link{from.peer}).first->second;
    if (from.standing != node::PeerRole::member) link.objection = "it belongs to mesh " + context_.config.mesh;
    if (context_.config.is_leaf) link.objection = "it is a leaf itself";
    unattached_.emplace_back(context_.kernel.now() + transport::kAttachmentPatience, id);
    return true;
}

void Parent::on_data(const quic::StreamData& event) {
    const StreamId id{event.connection, event.stream};
    streams_.consume(id, event.data.size());
    auto link = links_.find(id);
    if (link != links_.end() && !link->second.is_declined) link->second.in.feed(event.data);
    for (; link != links_.end() && !link->second.is_declined; link = links_.find(id)) {
        const auto frame = link->second.in.next();
        if (frame && !*frame) break;
        if (frame && take_frame(id, link->second, **frame)) continue;
        ++counters_.dropped;
        return close(id);
    }
    if (event.fin) close(id);
}

bool Parent::take_frame(StreamId id, Link& link, const wire::LeafFrame& frame) {
    if (const auto* attach = std::get_if<wire::Attach>(&frame); attach != nullptr && !link.is_attached) {
        on_attach(id, link, *attach);
        return true;
    }
    const auto* update = std::get_if<wire::SignedUpdate>(&frame);
    return update != nullptr && link.is_attached &&
           context_.kernel.is_within_rate(link.leaf, node::FrameClass::probe) &&
           attachments_.add_contact(link.leaf, update->envelope, node::ContactSource::attached);
}

void Parent::on_attach(StreamId id, Link& link, const wire::Attach& attach) {
    const auto refuse = [&](std::string text) {
        ++counters_.declined_invalid;
        decline(id, link, {std::move(text)});
    };
    const base::Duration keep_alive = std::chrono::milliseconds(attach.keep_alive_ms);
    if (!link.objection.empty()) return refuse(link.objection);
    if (keep_alive < node::kLeafKeepAliveMin || keep_alive > node::kLeafKeepAliveMax)
        return refuse("keep-alive: must be 1 s to 1 h");
    const auto principal = credentials_.principal_of(link.leaf);
    link.is_visiting_program = principal && principal->id != context_.directory.self();
    if (!view_) view_.emplace(context_.directory, context_.config.fabric);
    if (const auto former = attached_.find(link.leaf); former != attached_.end()) close(StreamId(former->second));
    if (wants_to_write()) write_more();
    if (auto elsewhere = elsewhere_for(link, attach)) return decline(id, link, std::move(*elsewhere));
    if (const auto added = attachments_.add_contact(link.leaf, attach.digest, node::ContactSource::attached); !added)
        return refuse(added.error().message);

    ++counters_.taken;
    link.is_attached = true;
    if (link.is_visiting_program) ++visiting_programs_;
    link.turn = free_turns_.empty() ? size() : free_turns_.extract(free_turns_.begin()).value();
    attached_[link.leaf] = id;
    streams_.attach(id.connection, keep_alive);
    const base::Duration delay =
        is_cloned(link.leaf) ? kCloneReturnAfter : kReturnPerLeaf * static_cast<std::int64_t>(link.turn);
    const wire::Attached answer{static_cast<std::uint32_t>(base::in_ms(delay)), view_->digests()};
    (void)streams_.write(id, wire::encode_leaf_frame(answer));
}

std::optional<wire::Declined> Parent::elsewhere_for(const Link& link, const wire::Attach& attach) {
    const base::EndpointId& self = context_.directory.self();
    const std::vector<base::EndpointId> parents = view_->parents_for(link.leaf);
    const bool is_full = size() >= limit() || (link.is_visiting_program && 4 * visiting_programs_ >= limit());
    const bool has_better =
        view_->is_outranked_by(parents.front()) || (size() >= kSharedAbove && parents.front() != self);
    const bool is_restored = credentials_.is_catching_up();
    if (!is_full && !is_restored && (attach.insists || !has_better)) return std::nullopt;

    ++(is_full ? counters_.declined_full : counters_.redirected);
    wire::Declined declined{is_restored    ? std::string(kCatchingUpRefusal)
                            : !is_full     ? "another hub is the better parent"
                            : limit() == 0 ? "it takes no leaves"
                                           : "it is full, with " + std::to_string(size()) + " leaves"};
    for (const base::EndpointId& other : parents)
        if (other != self && declined.others.size() < wire::kOtherParentsMax)
            declined.others.push_back({other, context_.directory.find(other)->digest().addrs});
    if (is_full && limit() > 0) was_full_at_ = context_.kernel.now();
    return declined;
}

bool Parent::is_cloned(const base::EndpointId& leaf) {
    if (past_.size() >= 2 * node::kLeavesMax) past_.clear();
    const std::uint64_t started = context_.contacts.find(leaf)->digest.started_unix_ms;
    Past& past = past_[leaf];
    if (started == past.started) return false;
    if (std::exchange(past.started_before, std::exchange(past.started, started)) != started) return false;
    const std::string host = credentials_.host_of(leaf);
    clone_ = {context_.kernel.now(), context_.contacts.name_of(leaf) + (host.empty() ? "" : " (" + host + ")")};
    return true;
}

// The leaf closes the stream when it has read the answer.
void Parent::decline(StreamId id, Link& link, wire::Declined declined) {
    link.is_declined = true;
    declined.text.resize(std::min(declined.text.size(), wire::kRefusalTextMax));
    (void)streams_.write(id, wire::encode_leaf_frame(declined));
}

void Parent::close(StreamId id) {
    const auto link = links_.extract(id);
    if (link.empty()) return;
    streams_.reset(id, 0);
    streams_.stop(id, 0);
    streams_.let_idle(id);
    if (!link.mapped().is_attached) return;
    attached_.erase(link.mapped().leaf);
    free_turns_.insert(link.mapped().turn);
    if (link.mapped().is_visiting_program) --visiting_programs_;
    if (const auto past = past_.find(link.mapped().leaf); past != past_.end()) {
        past->second.heard_at = streams_.last_heard(id.connection);
        past->second.ended_at = context_.kernel.now();
    }
    attachments_.remove_contact(link.mapped().leaf, node::ContactSource::attached);
    streams_.detach(id.connection);
}

base::Duration Parent::quiet_before_end(const base::EndpointId& leaf) const {
    constexpr base::Duration kSessionOutlastsBy = std::chrono::minutes(2);  // Twice the usual outage of streams.
    const base::TimePoint now = context_.kernel.now();
    const auto past = attached_.contains(leaf) ? past_.end() : past_.find(leaf);
    const bool is_recent = past != past_.end() && now - past->second.ended_at <= kSessionOutlastsBy;
    return is_recent ? std::max(base::Duration(), now - past->second.heard_at) : base::Duration();
}

void Parent::send_to_all(base::ByteView frames) {
    std::vector<StreamId> behind;
    for (const auto& [leaf, id] : attached_)
        if (streams_.send_state(id).unacknowledged > kUnsentBytesMax || streams_.write(id, frames) != frames.size())
            behind.push_back(id);
    counters_.dropped += behind.size();
    for (const StreamId id : behind)
        close(id);
}

void Parent::on_directory_changed(const directory::Effects& changes) {
    if (!view_) return;
    for (const directory::Effect& change : changes) {
        if (const auto* added = std::get_if<directory::EntryAdded>(&change)) view_->on_changed(added->id);
        if (const auto* updated = std::get_if<directory::EntryUpdated>(&change)) view_->on_changed(updated->id);
        if (const auto* removed = std::get_if<directory::EntryRemoved>(&change)) view_->on_changed(removed->id);
        // This node's own entry changes without an EntryUpdated.
        if (std::holds_alternative<directory::BroadcastSignedMessage>(change))
            view_->on_changed(context_.directory.self());
    }
}

void Parent::write_more() {
    base::Bytes frames;
    for (const wire::LeafFrame& frame : view_->update())
        std::ranges::copy(wire::encode_leaf_frame(frame), std::back_inserter(frames));
    if (!frames.empty() && !context_.kernel.has_left()) send_to_all(frames);
}

void Parent::on_deadline(base::Now now, node::Work& /*work*/) {
    for (; !unattached_.empty(); unattached_.pop_front()) {
        const auto link = links_.find(unattached_.front().second);
        if (link == links_.end() || link->second.is_attached) continue;
        if (unattached_.front().first > now) break;
        close(unattached_.front().second);
    }
}

std::optional<base::TimePoint> Parent::next_deadline() const {
    return unattached_.empty() ? std::nullopt : std::optional(unattached_.front().first);
}

wire::FoundLeaves Parent::list(const std::optional<base::EndpointId>& after) const {
    wire::FoundLeaves page;
    auto next = after ? attached_.upper_bound(*after) : attached_.begin();
    for (; next != attached_.end() && page.rows.size() < wire::kLeafRowsMax; ++next) {
        const auto& [leaf, stream] = *next;
        const node::Contact* contact = context_.contacts.find(leaf);
        if (contact == nullptr) continue;  // It was expelled, and its session is about to end.
        const base::Duration quiet =
            std::max(base::Duration(), context_.kernel.now() - streams_.last_heard(stream.connection));
        page.rows.push_back({leaf, context_.directory.self(), contact->digest.type, credentials_.host_of(leaf),
                             static_cast<std::uint64_t>(base::in_ms(quiet))});
    }
    page.has_more = next != attached_.end();
    return page;
}

void Parent::add_counters(std::vector<node::NamedCounter>& counters) const {
    node::append(counters, "leaves.", counters_);
    counters.push_back({"leaves.attached", attached_.size()});
}

void Parent::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    if (clone_ && now - clone_->first <= 3 * kCloneReturnAfter)
        board.raise(kLeafCloned, "",
                    "two devices have the key of leaf " + clone_->second +
                        ", and displace each other; delete the data directory of one, and let it join again",
                    now);
    else
        board.clear(kLeafCloned);
    if (!was_full_at_ || now - *was_full_at_ > kFullShownFor) return void(board.clear(kLeavesFull));
    board.raise(kLeavesFull, "",
                "this node declines leaves, because it has its limit of " + std::to_string(limit()) +
                    "; add a hub with 'grapevine invite --hub', or raise --max-leaves",
                now);
}

}  // namespace grapevine::services::leaves

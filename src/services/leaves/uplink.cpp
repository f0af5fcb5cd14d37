#include "services/leaves/uplink.hpp"

#include <algorithm>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::services::leaves {

void Uplink::on_start() {
    const std::vector<paths::KnownPeer>& known = context_.config.known.members;
    if (context_.config.is_leaf && !known.empty()) on_join_wanted(known.front().addr.id);
}

const base::Bytes& Uplink::own_digest() const {
    return context_.directory.find(context_.directory.self())->envelope();
}

void Uplink::on_join_wanted(const base::EndpointId& peer) {
    if (link_ || peer == context_.directory.self() || dialled_.contains(peer)) return;
    if (std::ranges::count(proposed_, peer) == 0) proposed_.push_back(peer);
    dial_next();
}

base::TimePoint Uplink::dial_time_of(const base::EndpointId& peer) const {
    const auto again = again_at_.find(peer);
    return std::max(
        {return_at_, dialled_.empty() ? return_at_ : dial_at_, again == again_at_.end() ? return_at_ : again->second});
}

void Uplink::dial_next() {
    const base::TimePoint now = context_.kernel.now();
    const auto next = std::ranges::find_if(proposed_, [&](const auto& peer) { return dial_time_of(peer) <= now; });
    if (link_ || next == proposed_.end()) return;
    const base::EndpointId peer = *next;
    proposed_.erase(next);
    dial_at_ = now + kDialStagger;
    dialled_.insert(peer);
    streams_.connect(peer);
    if (const auto session = streams_.session_to(peer)) ask(peer, *session);
}

void Uplink::on_session_up(const transport::SessionUp& session) {
    if (dialled_.contains(session.peer)) ask(session.peer, session.connection);
}

void Uplink::ask(const base::EndpointId& peer, quic::ConnectionRef connection) {
    const auto stream = streams_.open(connection);
    if (!stream) {
        streams_.release(peer);
        return on_session_down({peer, transport::SessionEnd::lost, stream.error().message});
    }
    for (const base::EndpointId& other : std::exchange(dialled_, {}))
        if (other != peer) streams_.release(other);
    proposed_.clear();
    attachments_.name_parent(peer);
    link_ = Link{peer, *stream, own_digest(), context_.kernel.now() + transport::kAttachmentPatience};
    const auto keep_alive_ms = static_cast<std::uint32_t>(base::in_ms(context_.config.keep_alive));
    const bool insists = !refusal_.empty() || context_.config.type == wire::kProgramType;
    (void)streams_.write(*stream, wire::encode_leaf_frame(wire::Attach{keep_alive_ms, insists, link_->digest}));
}

void Uplink::on_session_down(const transport::SessionDown& session) {
    if (link_ && link_->parent == session.peer) {
        // Silence is noticed at each leaf's own time. All leaves learn of any other end at once.
        if (session.error != transport::kSilentText) return_at_ = context_.kernel.now() + return_after_;
        return close(session.error);
    }
    if (dialled_.erase(session.peer) == 0) return;
    ++counters_.attempts_failed;
    again_at_[session.peer] = context_.kernel.now() + return_after_;
    attachments_.on_detached(session.peer, session.error);
    dial_next();
}

void Uplink::on_data(const quic::StreamData& event) {
    const StreamId id{event.connection, event.stream};
    streams_.consume(id, event.data.size());
    if (link_ && link_->stream == id) link_->in.feed(event.data);
    while (link_ && link_->stream == id) {
        auto frame = link_->in.next();
        if (!frame) return close(frame.error().message);
        if (!*frame) break;
        take_frame(**frame);
    }
    if (event.fin) on_ended(id);
}

void Uplink::take_frame(wire::LeafFrame& frame) {
    if (link_->answer_by) {
        if (const auto* attached = std::get_if<wire::Attached>(&frame)) return on_attached(*attached);
        if (const auto* declined = std::get_if<wire::Declined>(&frame)) return on_declined(*declined);
    } else if (const auto* update = std::get_if<wire::SignedUpdate>(&frame)) {
        return attachments_.take_from_parent(link_->parent, update->envelope);
    } else if (const auto* unlisted = std::get_if<wire::Unlisted>(&frame)) {
        return attachments_.unlist(unlisted->member);
    }
    close("protocol violation: the parent has sent an unexpected frame");
}

void Uplink::on_attached(const wire::Attached& attached) {
    link_->answer_by.reset();
    again_at_.clear();
    return_after_ = std::min<base::Duration>(std::chrono::milliseconds(attached.return_after_ms), kReturnAfterMax);
    streams_.attach(link_->stream.connection, context_.config.keep_alive);
    attachments_.on_attached(link_->parent);
    for (const base::Bytes& digest : attached.view)
        attachments_.take_from_parent(link_->parent, digest);
    if (context_.directory.find(link_->parent) == nullptr) return close("it is no full member of this mesh");
    ++counters_.attachments;
    refusal_.clear();
    declined_since_.reset();
}

void Uplink::on_declined(const wire::Declined& declined) {
    const bool follows = refusal_.empty();  // Later, the others have their turns as any remembered member has.
    refusal_ = link_->parent.short_hex() + " declines: " + base::printable(declined.text, wire::kRefusalTextMax);
    if (!declined_since_) declined_since_ = context_.kernel.now();
    close(refusal_);
    for (const wire::EndpointAddr& other : declined.others) {
        context_.kernel.learn_address(other, paths::AddressSource::directory);
        attachments_.remember(other);
        if (follows) on_join_wanted(other.id);
    }
}

void Uplink::on_ended(StreamId id) {
    if (!link_ || link_->stream != id) return;
    return_at_ = context_.kernel.now() + return_after_;
    close("the parent has ended the attachment");
}

void Uplink::close(const std::string& reason) {
    const Link link = *std::exchange(link_, std::nullopt);
    ++(link.answer_by ? counters_.attempts_failed : counters_.parents_lost);
    streams_.reset(link.stream, 0);
    streams_.stop(link.stream, 0);
    streams_.let_idle(link.stream);
    streams_.detach(link.stream.connection);
    streams_.release(link.parent);
    attachments_.on_detached(link.parent, reason);
}

// A digest that changes before the answer is sent after it, when the view changes the directory.
void Uplink::on_directory_changed(const directory::Effects& /*changes*/) {
    if (!link_ || link_->answer_by || link_->digest == own_digest()) return;
    if (context_.directory.find(context_.directory.self())->digest().presence != wire::Presence::present) return;
    link_->digest = own_digest();
    const base::Bytes frame = wire::encode_leaf_frame(wire::SignedUpdate{link_->digest});
    if (streams_.write(link_->stream, frame) != frame.size()) close("the parent does not read");
}

void Uplink::on_deadline(base::Now now, node::Work& /*work*/) {
    if (link_ && link_->answer_by && *link_->answer_by <= now) close("it does not answer");
    dial_next();
}

std::optional<base::TimePoint> Uplink::next_deadline() const {
    if (link_) return link_->answer_by;
    std::optional<base::TimePoint> first;
    for (const base::EndpointId& peer : proposed_)
        first = base::earliest(first, dial_time_of(peer));
    return first;
}

void Uplink::add_counters(std::vector<node::NamedCounter>& counters) const {
    node::append(counters, "leaves.", counters_);
}

// Being sent to another hub is normal, and is over within the patience.
void Uplink::check_health(telemetry::HealthBoard& board, base::TimePoint now) const {
    if (!link_ && return_at_ - now > transport::kAttachmentPatience)
        return void(board.raise(kLeafDeclined, "",
                                "this leaf waits " + base::written(return_after_) +
                                    " before it dials again, as its parent has asked; either that has many leaves, "
                                    "or another device has this leaf's key",
                                now));
    if (!declined_since_ || now - *declined_since_ < transport::kAttachmentPatience)
        return void(board.clear(kLeafDeclined));
    board.raise(kLeafDeclined, "", "this leaf has found no parent, and keeps trying: " + refusal_, *declined_since_);
}

}  // namespace grapevine::services::leaves

#include "services/topics/links.hpp"

#include <utility>

namespace grapevine::services::topics {

namespace {

constexpr std::size_t kLocalWindowBytes = 256U << 10U;
constexpr std::size_t kBusyBufferBytes = kLinkBufferBytes + (256U << 10U);  // Plus room for one disk read.
// Limit on a link's unwritten bytes. It exceeds a batch plus earlier frames, so a peer that reaches it is not reading.
constexpr std::size_t kUnwrittenMax = 2 * wire::kBatchBytesMax;

}  // namespace

LinkId Links::dial(const base::EndpointId& peer, const wire::Patterns& wanted, wire::LogFrameReader::Batches batches,
                   LinkOwner& owner) {
    const LinkId id{++last_};
    links_.emplace(id, Link{&owner, wire::LogFrameReader(batches), false, peer == self_});
    if (peer != self_) port_.dial(id, peer, wanted);
    return id;
}

std::optional<LinkId> Links::accept(const base::EndpointId& peer) {
    const LinkId id{++last_};
    if (!acceptor_.on_incoming(id, peer)) return std::nullopt;
    links_.emplace(id, Link{&acceptor_, wire::LogFrameReader(wire::LogFrameReader::Batches::refused), true});
    links_.at(id).opened_at = port_.now();
    return id;
}

void Links::close(LinkId id) {
    const auto link = links_.extract(id);
    if (link.empty()) return;
    buffered_ -= link.mapped().buffered;
    if (link.mapped().other_end) orphans_.push_back(*link.mapped().other_end);
    if (!link.mapped().is_local) port_.close(id);
}

void Links::send(LinkId id, const wire::LogFrame& frame) {
    wire::append_frame(links_.at(id).out, frame);
    unflushed_.insert(id);
}

void Links::send_batch(LinkId id, std::uint64_t read, base::ByteView batch) {
    Link& link = links_.at(id);
    if (link.buffered == 0) link.moved_at = port_.now();
    if (!has_room(id)) link.out.reserve(kBusyBufferBytes);
    wire::append_batch_frame(link.out, read, batch);
    link.buffered += batch.size();
    buffered_ += batch.size();
    unflushed_.insert(id);
}

bool Links::has_room(LinkId id) const {
    return links_.at(id).out.size() < kLinkBufferBytes;
}

base::Result<std::optional<wire::LogFrame>> Links::next(LinkId id) {
    Link& link = links_.at(id);
    auto frame = link.in.next();
    if (!frame || *frame || link.unconsumed == 0) return frame;
    if (link.other_end)
        unflushed_.insert(*link.other_end);
    else
        port_.consume(id, link.unconsumed);
    link.unconsumed = 0;
    return frame;
}

void Links::on_opened(LinkId id) {
    const auto link = links_.find(id);
    if (link == links_.end()) return;
    link->second.is_open = true;
    link->second.opened_at = port_.now();
    unflushed_.insert(id);
}

void Links::on_data(LinkId id, base::ByteView data) {
    const auto link = links_.find(id);
    if (link == links_.end()) return;
    link->second.in.feed(data);
    link->second.unconsumed += data.size();
    link->second.owner->on_ready(id);
}

void Links::on_writable(LinkId id) {
    unflushed_.insert(id);
}

void Links::on_closed(LinkId id, const LinkEnd& end) {
    const auto link = links_.extract(id);
    if (link.empty()) return;
    buffered_ -= link.mapped().buffered;
    link.mapped().owner->on_closed(id, end);
}

void Links::abort(LinkId id, const LinkEnd& end) {
    LinkOwner& owner = *links_.at(id).owner;
    close(id);
    owner.on_closed(id, end);
}

void Links::close_stuck() {
    for (auto next = links_.begin(); next != links_.end();)
        if (const auto& [id, link] = *next++; link.buffered > 0 && port_.now() - link.moved_at >= kStuckAfter)
            abort(id, {"the peer is not reading"});
}

void Links::flush() {
    for (const LinkId id : std::exchange(orphans_, {}))
        on_closed(id, {"closed"});
    for (const LinkId id : std::exchange(unflushed_, {}))
        flush(id);
}

bool Links::join(LinkId id) {
    const auto other_end = accept(self_);
    if (!other_end) return false;
    links_.at(*other_end).is_local = true;
    links_.at(*other_end).other_end = id;
    links_.at(id).other_end = other_end;
    on_opened(id);
    return true;
}

void Links::flush(LinkId id) {
    const auto found = links_.find(id);
    if (found == links_.end() || found->second.out.empty()) return;
    Link& link = found->second;
    if (link.is_local && !link.other_end && !join(id)) return on_closed(id, {"this node has too many readers"});
    const base::ByteView rest = base::ByteView(link.out).subspan(link.written);
    const std::size_t before = link.written;
    if (!link.is_local) {
        link.written += link.is_open ? port_.write(id, rest) : 0;
    } else if (const auto other_end = links_.find(*link.other_end);
               other_end != links_.end() && other_end->second.unconsumed < kLocalWindowBytes) {
        link.written += rest.size();
        on_data(other_end->first, rest);
    }
    if (link.out.size() > kUnwrittenMax) return abort(id, {"the peer is not reading"});
    if (link.written > before) link.moved_at = port_.now();
    if (link.written < link.out.size()) return;
    buffered_ -= std::exchange(link.buffered, 0);
    const bool was_full = link.out.size() >= kLinkBufferBytes;
    link.written = 0;
    link.out.clear();
    if (!was_full) return;
    base::release(link.out);
    link.owner->on_ready(id);
}

}  // namespace grapevine::services::topics

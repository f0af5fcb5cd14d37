// Event streams as the application sees them.

#include <algorithm>
#include <utility>

#include "api/cpp/convert.hpp"
#include "api/cpp/mesh_part.hpp"
#include "base/overloaded.hpp"
#include "host/events/event_driver.hpp"

namespace grapevine {

namespace topics = services::topics;

static_assert(static_cast<int>(topics::GapReason::denied) == static_cast<int>(Gap::Reason::denied));

namespace {

Position to_position(const wire::Position& position) {
    return {position.epoch, position.offset};
}

wire::ReadStart start_of(const auto& options) {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(options.time.time_since_epoch()).count();
    if (options.from == SubscribeOptions::From::now) return wire::ReadStart::ago(0);
    const bool has_time = options.from == SubscribeOptions::From::time && ms > 0;
    return has_time ? wire::ReadStart::at_time(static_cast<std::uint64_t>(ms)) : wire::ReadStart();
}

base::Result<wire::Cursor> cursor_for(std::string_view pattern, const SubscribeOptions& options) {
    if (!options.cursor.empty()) return wire::parse_cursor(options.cursor, pattern);
    if (options.from == SubscribeOptions::From::last) return wire::Cursor::from_last(std::string(pattern));
    return wire::Cursor{std::string(pattern), start_of(options), {}};
}

std::function<void()> guarded(io::Runtime& runtime, Subscription& self, std::function<void(Subscription&)> readable) {
    return [&runtime, &self, readable = std::move(readable)] {
        if (readable) run_user_code(runtime, "the callback of a subscription", [&] { readable(self); });
    };
}

}  // namespace

std::string_view to_text(Gap::Reason reason) {
    return topics::name(static_cast<topics::GapReason>(reason));
}

struct Subscription::Impl {
    std::weak_ptr<MeshPart*> part;
    topics::SubscriptionId id;
    base::EndpointId publisher;  // Of the last event.
    std::string publisher_id;
    std::string last_cursor;  // Saved when the node is destroyed.
    bool is_in_group = false;

    // Returns the node's event driver, or null if the node has been destroyed.
    [[nodiscard]] host::EventDriver* desk(const std::source_location& where = std::source_location::current()) const {
        const auto locked = part.lock();
        if (!locked) return nullptr;
        (*locked)->runtime().check_thread(where);
        return &(*locked)->events();
    }
};

Subscription::Subscription() : impl_(std::make_unique<Impl>()) {}

Subscription::~Subscription() {
    if (host::EventDriver* desk = impl_->desk()) desk->unsubscribe(impl_->id);
}

std::optional<Notification> Subscription::next() {
    host::EventDriver* desk = impl_->desk();
    const auto item = desk != nullptr ? desk->next(impl_->id) : std::nullopt;
    if (!item) return std::nullopt;
    return std::visit(
        base::Overloaded{[&](const topics::Event& event) -> Notification {
                             if (std::exchange(impl_->publisher, event.log->publisher) != event.log->publisher ||
                                 impl_->publisher_id.empty())
                                 impl_->publisher_id = impl_->publisher.hex();
                             const std::chrono::sys_time<std::chrono::milliseconds> time{
                                 std::chrono::milliseconds(event.unix_ms)};
                             return Event{event.content.topic,
                                          event.content.payload,
                                          impl_->publisher_id,
                                          to_position(event.position),
                                          time,
                                          wire::read_headers(event.content),
                                          event.receipt,
                                          static_cast<std::uint32_t>(event.attempt)};
                         },
                         [](const topics::Gap& gap) -> Notification {
                             return Gap{gap.log.publisher.hex(), gap.log.tenant, to_position(gap.span.from),
                                        to_position(gap.span.to), static_cast<Gap::Reason>(gap.reason)};
                         },
                         [](const topics::CaughtUp& end) -> Notification { return CaughtUp{end.unreachable}; },
                         [](const topics::Complaint& complaint) -> Notification {
                             return HolderNote{complaint.holder == base::EndpointId() ? "" : complaint.holder.hex(),
                                               complaint.text, complaint.fatal};
                         },
                         [](const topics::Description&) -> Notification { return HolderNote{}; }},
        *item);
}

void Subscription::acknowledge(std::uint64_t receipt) {
    if (host::EventDriver* desk = impl_->desk()) desk->settle(impl_->id, receipt, wire::GroupOutcome::done, {});
}

void Subscription::reject(std::uint64_t receipt, std::string_view why) {
    if (host::EventDriver* desk = impl_->desk()) desk->settle(impl_->id, receipt, wire::GroupOutcome::failed, why);
}

std::string Subscription::cursor() const {
    const host::EventDriver* desk = impl_->desk();
    if (desk != nullptr && !impl_->is_in_group)
        impl_->last_cursor = wire::cursor_text(desk->engine().cursor(impl_->id));
    return impl_->last_cursor;
}

std::vector<HolderNote> Subscription::waiting_for() const {
    std::vector<HolderNote> notes;
    if (const host::EventDriver* desk = impl_->desk())
        for (const topics::Awaited& awaited : desk->engine().status(impl_->id).awaited)
            notes.push_back({awaited.holder ? awaited.holder->hex() : "", awaited.why});
    return notes;
}

std::uint64_t Subscription::lag() const {
    const host::EventDriver* desk = impl_->desk();
    return desk != nullptr ? desk->engine().status(impl_->id).lag : 0;
}

Result<std::unique_ptr<Subscription>> Node::subscribe(std::string_view pattern, const SubscribeOptions& options,
                                                      std::function<void(Subscription&)> readable) {
    host::EventDriver& desk = mesh_of(impl()).events();
    auto cursor = cursor_for(pattern, options);
    if (!cursor) return tl::unexpected(cursor.error());
    std::unique_ptr<Subscription> subscription(new Subscription);
    const auto tell = guarded(impl().runtime(), *subscription, std::move(readable));
    const auto id = desk.subscribe(std::move(*cursor), wire::ReaderRole::subscriber, tell);
    if (!id) return tl::unexpected(id.error());
    subscription->impl_->part = mesh_of(impl()).weak();
    subscription->impl_->id = *id;
    (void)subscription->cursor();
    return subscription;
}

Result<std::unique_ptr<Subscription>> Node::consume(std::string_view pattern, std::string_view group,
                                                    const GroupOptions& options,
                                                    std::function<void(Subscription&)> readable) {
    if (options.from == SubscribeOptions::From::last)
        return base::invalid("from: a group cannot begin at the last events");
    std::unique_ptr<Subscription> subscription(new Subscription);
    const auto ack_wait = std::clamp<std::chrono::milliseconds>(options.ack_wait, {}, std::chrono::years(1));
    const auto id = mesh_of(impl()).events().join(
        {std::string(group), std::string(pattern), start_of(options), options.concurrency, ack_wait, options.attempts},
        guarded(impl().runtime(), *subscription, std::move(readable)));
    if (!id) return tl::unexpected(id.error());
    *subscription->impl_ = {mesh_of(impl()).weak(), *id, {}, {}, {}, true};
    return subscription;
}

Result<Position> Node::publish(std::string_view topic, std::span<const std::uint8_t> payload,
                               const PublishOptions& options, std::function<void(const Status&)> stored) {
    MeshPart& part = mesh_of(impl());
    host::EventDriver::Stored tell;
    if (stored)
        tell = [&runtime = part.runtime(), stored = std::move(stored)](const base::Status& status) {
            run_user_code(runtime, "the callback of Node::publish",
                          [&] { stored(status ? Status() : tl::unexpected(status.error())); });
        };
    const auto position = part.events().publish(topic, options.headers, payload, options.copies, std::move(tell));
    if (position) return to_position(*position);
    if (position.error().code == base::ErrorCode::busy) part.await_publish_room();
    return tl::unexpected(position.error());
}

void Node::shutdown(std::function<void(const Status&)> done) {
    Endpoint::shutdown([this, done = std::move(done)] {
        const base::Status result = mesh_of(impl()).events().engine().hand_over().result();
        if (done) done(result ? Status() : tl::unexpected(result.error()));
    });
}

void MeshPart::await_publish_room() {
    if (std::exchange(awaits_publish_room_, true)) return;
    events().await_room([this] {
        awaits_publish_room_ = false;
        tell("the listener of Node::on_publish_room", listeners_.on_publish_room);
    });
}

}  // namespace grapevine

#include "host/events/event_driver.hpp"

#include <utility>

#include "base/overloaded.hpp"
#include "host/events/disk_worker.hpp"
#include "host/host.hpp"
#include "host/stack/services.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

EventDriver::EventDriver(Host& host, LoopShare& share, std::filesystem::path root)
    : host_(host), share_(share), root_(std::move(root)) {}

void EventDriver::wait_for_disk() {
    if (has_submitted_) share_.disk(host_.runtime()).wait();
}

services::Topics& EventDriver::service() const {
    return host_.stack().services()->topics;
}

const topics::Engine& EventDriver::engine() const {
    return service().engine();
}

void EventDriver::execute_now(const topics::DiskOp& op) {
    service().on_disk(execute(root_, op), host_.now());
}

void EventDriver::submit(topics::DiskOp op) {
    has_submitted_ = true;
    share_.disk(host_.runtime()).submit(root_, std::move(op), [self = std::weak_ptr(self_)](topics::DiskResult result) {
        const auto desk = self.lock();
        if (!desk) return;
        (*desk)->service().on_disk(std::move(result), (*desk)->host_.now());
        (*desk)->host_.touch();
    });
}

void EventDriver::on_report(topics::Report& report) {
    std::visit(
        base::Overloaded{
            [&](topics::DiskOp& op) { submit(std::move(op)); },
            [&](const topics::Readable& readable) {
                if (const auto found = readable_.find(readable.subscription); found != readable_.end())
                    std::function(found->second)();  // Copied, because the callback may unsubscribe.
            },
            [&](const topics::Acknowledged& acknowledged) {
                base::Status status;
                if (acknowledged.error) status = tl::unexpected(*acknowledged.error);
                for (const std::uint64_t token : acknowledged.tokens)
                    stored_.extract(token).mapped()(status);
            },
            [&](const topics::PublishRoom&) {
                for (const auto& room : std::exchange(awaiting_room_, {}))
                    room();
            },
            [&](const topics::Warning& warning) {
                host_.runtime().log().write(io::LogLevel::warn, "delivery.events", "%s", warning.text.c_str());
            },
            [&](const topics::LogTrouble& trouble) { stack::note_trouble(trouble, host_.health(), host_.now()); }},
        report);
}

base::Result<wire::Position> EventDriver::publish(std::string_view topic, const wire::EventHeaders& headers,
                                                  base::ByteView payload, std::uint32_t copies, Stored stored,
                                                  std::uint64_t client) {
    const auto ack = stored ? std::optional(topics::AckRequest{++last_token_, copies, client}) : std::nullopt;
    auto position = service().publish(topic, headers, payload, ack, host_.now());
    if (position && ack) stored_.emplace(ack->token, std::move(stored));
    host_.touch();
    return position;
}

void EventDriver::withdraw(std::uint64_t client) {
    service().withdraw(client, host_.now());
    host_.touch();
}

base::Result<topics::SubscriptionId> EventDriver::subscribe(wire::Cursor cursor, wire::ReaderRole role,
                                                            std::function<void()> readable) {
    auto id = service().subscribe(std::move(cursor), role, host_.now());
    if (id) readable_[*id] = std::move(readable);
    host_.touch();
    return id;
}

base::Result<topics::SubscriptionId> EventDriver::join(topics::Membership membership, std::function<void()> readable) {
    auto id = service().join(std::move(membership), host_.now());
    if (id) readable_[*id] = std::move(readable);
    host_.touch();
    return id;
}

void EventDriver::settle(topics::SubscriptionId id, std::uint64_t receipt, wire::GroupOutcome outcome,
                         std::string_view why) {
    service().settle(id, receipt, outcome, why, host_.now());
    host_.touch();
}

void EventDriver::wake_readers() {
    for (const auto& [id, readable] : std::map(readable_))
        if (readable_.contains(id)) readable();
}

void EventDriver::unsubscribe(topics::SubscriptionId id) {
    readable_.erase(id);
    service().unsubscribe(id, host_.now());
    host_.touch();
}

// Taking an item frees room, so schedule a turn to read more.
std::optional<topics::Item> EventDriver::next(topics::SubscriptionId id) {
    host_.touch();
    return service().next(id);
}

}  // namespace grapevine::host

#include "api/c/mailbox.hpp"

#include <algorithm>
#include <cstdint>

#include "api/cpp/convert.hpp"

namespace grapevine::capi {

namespace {

struct LaneLimit {
    std::size_t count;
    std::size_t bytes = SIZE_MAX;
};

// Indexed by Lane. The limits match the outbox's capacity per name (messages), a log's pending acknowledgements
// (events) and a node's maximum number of streams.
constexpr std::array<LaneLimit, static_cast<std::size_t>(Lane::count_)> kLaneLimits{
    {{SIZE_MAX}, {4096, 32U << 20U}, {65536, 64U << 20U}, {65536}, {65536}, {16384}, {4096}, {4096}}};

// Limits of one batch, applied separately to messages and to all other items. A larger batch would save little.
constexpr std::size_t kBatchItemsMax = 512;
constexpr std::size_t kBatchBytesMax = 512U << 10U;

std::size_t index_of(Lane lane) {
    return static_cast<std::size_t>(lane);
}

}  // namespace

Mailbox::Mailbox(std::function<void()> wake) : wake_(std::move(wake)), ready_(value_of(io::ReadyFlag::create())) {}

Mailbox::OpenHandle* Mailbox::check(const HandleUse& use, Lane lane) {
    if (use.kinds == 0) return nullptr;
    const auto refusal = [&](grapevine_code code, const char* why) {
        return Failure{code, std::string(use.argument) + " " + std::to_string(use.handle) + ": " + why};
    };
    const auto found = handles_.find(use.handle);
    if (found == handles_.end()) throw refusal(GRAPEVINE_CLOSED, "is not open on this node");
    OpenHandle& open = found->second;
    if ((open.kind & use.kinds) == 0) throw refusal(GRAPEVINE_INVALID, "is a handle of another kind");
    if (lane == Lane::reads && open.is_read) throw refusal(GRAPEVINE_BUSY, "its last read has not been received");
    if (lane == Lane::writes && open.is_written) throw refusal(GRAPEVINE_BUSY, "its last write has not been received");
    return &open;
}

bool Mailbox::fits(const Charge& charge) const {
    const Load& load = loads_[index_of(charge.lane)];
    const LaneLimit& limit = kLaneLimits[index_of(charge.lane)];
    return load.count < limit.count && charge.bytes <= limit.bytes - load.bytes;
}

void Mailbox::submit(Command command, const Charge& charge, const HandleUse& use) {
    std::unique_lock lock(mutex_);
    const bool is_operation = charge.lane != Lane::none;
    if (is_closed_ || (is_stopped_ && is_operation)) throw Failure{GRAPEVINE_CLOSED, "node: has stopped"};
    OpenHandle* open = check(use, charge.lane);
    if (!fits(charge))
        throw Failure{GRAPEVINE_AGAIN, "node: too many operations are under way; call grapevine_receive()"};
    commands_.push_back(std::move(command));
    if (is_operation) {
        ++loads_[index_of(charge.lane)].count;
        loads_[index_of(charge.lane)].bytes += charge.bytes;
    }
    if (charge.lane == Lane::reads) open->is_read = true;
    if (charge.lane == Lane::writes) open->is_written = true;
    if (use.closes) handles_.erase(use.handle);
    const bool is_first = commands_.size() == 1;
    lock.unlock();
    if (is_first) wake_();
}

void Mailbox::submit_last(Command command) {
    {
        const std::lock_guard lock(mutex_);
        commands_.push_back(std::move(command));
        is_closed_ = true;
    }
    wake_();
}

std::vector<Command> Mailbox::take_commands() {
    const std::lock_guard lock(mutex_);
    return std::exchange(commands_, {});
}

Handle Mailbox::open(HandleKind kind) {
    const std::lock_guard lock(mutex_);
    return handles_.emplace(fresh_handle(), OpenHandle{kind}).first->first;
}

bool Mailbox::has_room(Lane lane) {
    const std::lock_guard lock(mutex_);
    return fits({lane});
}

void Mailbox::put(std::vector<Item>& items) {
    const Clock::time_point now = Clock::now();
    const std::lock_guard lock(mutex_);
    expire_messages(now);
    for (Item& item : items) {
        const Charge charge = item.charge;
        const bool may_be_lost = charge.lane == Lane::changes || charge.lane == Lane::log;
        if (item.kind == GRAPEVINE_MESSAGE) {
            const Clock::time_point deadline = now + std::chrono::milliseconds(item.time_ms + 1);
            const Handle handle = item.handle = fresh_handle();
            next_expiry_ = std::min(next_expiry_, deadline);
            messages_.emplace_hint(messages_.end(), handle, Message{std::move(item), deadline});
        } else if (may_be_lost && !fits(charge)) {
            if (lost_.insert(charge.handle).second)
                items_.push_back({.kind = GRAPEVINE_LOST, .tag = item.tag, .handle = charge.handle});
        } else {
            if (may_be_lost || charge.lane == Lane::accepted) ++loads_[index_of(charge.lane)].count;
            items_.push_back(std::move(item));
        }
    }
    items.clear();
    update_descriptor();
}

void Mailbox::expire_messages(Clock::time_point now) {
    if (now < next_expiry_) return;
    std::erase_if(messages_, [&](const auto& entry) { return entry.second.deadline <= now; });
    next_expiry_ = Clock::time_point::max();
    for (const auto& [handle, message] : messages_)
        next_expiry_ = std::min(next_expiry_, message.deadline);
}

Answerer Mailbox::take_answerer(Handle message) {
    const std::lock_guard lock(mutex_);
    auto taken = message <= last_received_ ? messages_.extract(message) : decltype(messages_)::node_type();
    return taken ? std::move(taken.mapped().item.answerer) : nullptr;
}

void Mailbox::discharge(const Item& item) {
    if (item.kind == GRAPEVINE_LOST) lost_.erase(item.handle);
    const Charge& charge = item.charge;
    if (charge.lane == Lane::none) return;
    --loads_[index_of(charge.lane)].count;
    loads_[index_of(charge.lane)].bytes -= charge.bytes;
    const auto open = handles_.find(charge.handle);
    if (open == handles_.end()) return;
    if (charge.lane == Lane::reads) open->second.is_read = false;
    if (charge.lane == Lane::writes) open->second.is_written = false;
}

std::vector<Item> Mailbox::receive() {
    const Clock::time_point now = Clock::now();
    const std::lock_guard lock(mutex_);
    std::vector<Item> taken;
    if (has_ended()) taken.push_back({.kind = GRAPEVINE_STOPPED, .code = end_.code, .data = end_.message});
    expire_messages(now);
    taken.reserve(std::min(items_.size(), kBatchItemsMax) + std::min(messages_.size(), kBatchItemsMax));
    for (std::size_t bytes = 0; !items_.empty() && taken.size() < kBatchItemsMax && bytes < kBatchBytesMax;) {
        discharge(items_.front());
        bytes += taken.emplace_back(std::move(items_.front())).data.size();
        items_.pop_front();
    }
    auto next = messages_.upper_bound(last_received_);
    for (std::size_t count = 0, bytes = 0; next != messages_.end() && count < kBatchItemsMax && bytes < kBatchBytesMax;
         ++count, ++next) {
        Item& item = taken.emplace_back(std::move(next->second.item));
        next->second.item.answerer = std::move(item.answerer);
        item.time_ms = std::chrono::duration_cast<std::chrono::milliseconds>(next->second.deadline - now).count();
        bytes += item.data.size();
        last_received_ = next->first;
    }
    update_descriptor();
    return taken;
}

Failure Mailbox::end() {
    const std::lock_guard lock(mutex_);
    return end_;
}

void Mailbox::note_stopped(Failure end) {
    const std::lock_guard lock(mutex_);
    end_ = std::move(end);
    is_stopped_ = true;
    messages_.clear();
    update_descriptor();
}

bool Mailbox::has_ended() const {
    return is_stopped_ && items_.empty() &&
           std::ranges::all_of(loads_, [](const Load& load) { return load.count == 0; });
}

void Mailbox::update_descriptor() {
    const bool has_message = !messages_.empty() && messages_.rbegin()->first > last_received_;
    const bool is_ready = !items_.empty() || has_message || has_ended();
    ready_.set(is_ready);
}

}  // namespace grapevine::capi

#include "tools/sim/workload_judge.hpp"
#include "base/units.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

namespace grapevine::sim {

namespace {

std::uint64_t pattern_word(std::uint64_t number, std::size_t at) {
    return (number + at / 8) * 0x9e3779b97f4a7c15ULL;
}

std::uint8_t pattern_byte(std::uint64_t number, std::size_t at) {
    return static_cast<std::uint8_t>(pattern_word(number, at) >> (8U * (at % 8)));
}

}  // namespace

std::string to_text(const NodeRun& life) {
    std::string text = "node " + std::to_string(life.node);
    if (life.number > 1) text += " (life " + std::to_string(life.number) + ")";
    return text;
}

base::Bytes pattern_bytes(std::uint64_t number, std::size_t size, std::size_t offset) {
    base::Bytes bytes(size);
    std::size_t i = 0;
    for (; i < size && (offset + i) % 8 != 0; ++i)
        bytes[i] = pattern_byte(number, offset + i);
    for (; std::endian::native == std::endian::little && i + 8 <= size; i += 8) {
        const std::uint64_t word = pattern_word(number, offset + i);
        std::memcpy(&bytes[i], &word, 8);
    }
    for (; i < size; ++i)
        bytes[i] = pattern_byte(number, offset + i);
    return bytes;
}

bool is_pattern(std::uint64_t number, base::ByteView data, std::size_t offset) {
    return std::equal(data.begin(), data.end(), pattern_bytes(number, data.size(), offset).data());
}

void WorkloadJudge::find(std::string finding) {
    if (findings_.size() < kFindingsMax) findings_.push_back(std::move(finding));
}

void WorkloadJudge::begin(Promise kind, const NodeRun& life, std::uint64_t number, base::TimePoint due,
                          std::string what) {
    const bool fresh = open_.try_emplace({life, {kind, number}}, Owed{due, std::move(what)}).second;
    if (!fresh)
        find(to_text(life) + ": two " + std::string(name(kind)) + "s have the number " + std::to_string(number));
}

void WorkloadJudge::end(Promise kind, const NodeRun& life, std::uint64_t number, base::TimePoint now) {
    const auto found = open_.find({life, {kind, number}});
    const std::string which = to_text(life) + ": " + std::string(name(kind)) + " " + std::to_string(number);
    if (found == open_.end()) return find(which + " has an outcome, but was never started or had already finished");
    if (found->second.due < now)
        find(which + " (" + found->second.what + ") had its outcome " + base::ms_text(now - found->second.due) +
             " late");
    open_.erase(found);
}

bool WorkloadJudge::awaits(Promise kind, const NodeRun& life, std::uint64_t number) const {
    return open_.contains({life, {kind, number}});
}

void WorkloadJudge::on_crashed(const NodeRun& life) {
    gone_.insert(life);
    std::erase_if(open_, [&](const auto& item) { return item.first.first == life; });
}

void WorkloadJudge::on_left(const NodeRun& life, base::TimePoint now) {
    end(Promise::goodbye, life, 0, now);
    for (const auto& [key, owed] : open_)
        if (key.first == life)
            find(to_text(life) + " has left, and " + std::string(name(key.second.first)) + " " +
                 std::to_string(key.second.second) + " (" + owed.what + ") has no outcome");
    on_crashed(life);
}

void WorkloadJudge::on_paused(const NodeRun& life, base::TimePoint until) {
    for (auto& [key, owed] : open_)
        if (key.first == life) owed.due = std::max(owed.due, until + std::chrono::milliseconds(1));
}

void WorkloadJudge::check_overdue(base::TimePoint now) {
    std::erase_if(open_, [&](const auto& item) {
        const auto& [key, owed] = item;
        if (owed.due >= now) return false;
        find(to_text(key.first) + ": " + std::string(name(key.second.first)) + " " + std::to_string(key.second.second) +
             " (" + owed.what + ") has no outcome, " + base::ms_text(now - owed.due) + " after its time");
        return true;
    });
}

std::string WorkloadJudge::describe(const Key& key, const Sent& sent) {
    return to_text(sent.from) + ": message " + std::to_string(key.second.sequence.value) + " to " + sent.letter.name;
}

void WorkloadJudge::submitted(const NodeRun& from, const base::EndpointId& id, const delivery::MessageId& message,
                              Letter letter, base::TimePoint now) {
    begin(Promise::message, from, message.sequence.value, now + letter.options.deadline, "to " + letter.name);
    const Key key{id, message};
    by_sequence_.emplace(std::pair(from, message.sequence.value), key);
    if (!sent_.try_emplace(key, Sent{std::move(letter), from, {}, false, {}, {}, false, {}}).second)
        find(to_text(from) + ": two messages have one id");
}

void WorkloadJudge::handled(const NodeRun& by, const delivery::Handle& handle) {
    const Key key{handle.from, handle.message};
    const auto found = sent_.find(key);
    if (found == sent_.end()) return find(to_text(by) + " was handed a message that nobody sent");
    Sent& sent = found->second;
    const Letter& letter = sent.letter;
    const std::string which = describe(key, sent);
    if (handle.payload.size() != letter.size || !is_pattern(letter.pattern, handle.payload))
        find(which + " did not arrive as it was sent");
    if (handle.name != letter.name || handle.kind != letter.kind)
        find(which + " arrived with a different name or kind");
    if (++sent.handled_by[by] > 1) find(which + " was handed to " + to_text(by) + " twice");
    if (letter.options.repetition == delivery::Repetition::unsafe && sent.handled_by.size() > 1)
        find(which + " was handled by " + std::to_string(sent.handled_by.size()) +
             " incarnations but is not idempotent");
    if (sent.end && sent.end->handled == delivery::Handled::no)
        find(which + " was handled after it had ended " + std::string(delivery::name(sent.end->ending)) +
             ", not handled");
    if (letter.options.ordering == delivery::Ordering::none) return;
    std::uint64_t& last = lanes_[{by, sent.from, letter.name}];
    if (handle.message.sequence.value < last) find(which + " was handled after a later one of its lane");
    last = std::max(last, handle.message.sequence.value);
}

void WorkloadJudge::answered(const NodeRun& by, const delivery::Handle& handle, delivery::Disposition verdict,
                             base::TimePoint now) {
    const auto found = sent_.find({handle.from, handle.message});
    if (found == sent_.end()) return;
    if (verdict == delivery::Disposition::done) {
        found->second.done = true;
        found->second.done_by = by;
        found->second.done_at = now;
    }
    if (verdict == delivery::Disposition::failed) found->second.failed = true;
    // A refusal does not count as handling, so another node may handle the message.
    if (verdict == delivery::Disposition::refused) found->second.handled_by.erase(by);
}

void WorkloadJudge::finished(const NodeRun& from, const delivery::Finished& end_, base::TimePoint now) {
    end(Promise::message, from, end_.message.value, now);
    const auto known = by_sequence_.find({from, end_.message.value});
    if (known == by_sequence_.end()) return;
    Sent& sent = sent_.at(known->second);
    sent.end = end_;
    judge_end(known->second, sent);
    if (should_have_learnt(sent, now))
        find(describe(known->second, sent) + " ended deadline, and " + to_text(sent.done_by) + " had handled it " +
             base::ms_text(now - sent.done_at) + " before");
}

bool WorkloadJudge::should_have_learnt(const Sent& sent, base::TimePoint now) const {
    return well_since_ && sent.done && sent.end->ending == delivery::Ending::deadline &&
           now - std::max(*well_since_, sent.done_at) >= kTellMax && !gone_.contains(sent.done_by);
}

void WorkloadJudge::expect_acknowledged(const NodeRun& from, std::uint64_t sequence) {
    const Key& key = by_sequence_.at({from, sequence});
    const Sent& sent = sent_.at(key);
    if (!sent.end) return find(describe(key, sent) + " has no outcome");
    if (sent.end->ending != delivery::Ending::acknowledged)
        find(describe(key, sent) + " ended " + std::string(delivery::name(sent.end->ending)) +
             " after the faults, written " + std::to_string(sent.end->attempts) + " times" +
             (sent.end->peer ? ", last to " + sent.end->peer->short_hex() : std::string()) + ": " +
             base::to_text(sent.end->payload));
}

bool WorkloadJudge::awaits_anything(base::TimePoint until) const {
    return std::any_of(open_.begin(), open_.end(), [&](const auto& item) { return item.second.due <= until; });
}

void WorkloadJudge::judge_end(const Key& key, const Sent& sent) {
    using delivery::Ending;
    using delivery::Handled;
    const delivery::Finished& end = *sent.end;
    const std::string which = describe(key, sent) + " ended " + std::string(delivery::name(end.ending));
    if (end.ending == Ending::acknowledged && !sent.done) find(which + ", but no handler completed it");
    if (end.ending == Ending::handler_failed && !sent.failed && !sent.done) find(which + ", but no handler failed");
    if (end.handled == Handled::no && !sent.handled_by.empty())
        find(which + ", reported as not handled, but was handled");
    if (end.handled == Handled::yes && sent.handled_by.empty()) find(which + ", reported as handled, but was not");
    const bool replied = end.ending == Ending::acknowledged && sent.letter.kind == delivery::MessageKind::request;
    if (replied && !is_pattern(sent.letter.pattern, end.payload)) find(which + " with another message's reply");
}

}  // namespace grapevine::sim

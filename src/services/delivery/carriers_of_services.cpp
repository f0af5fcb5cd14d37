// The streams by name that other services use (services/common/messenger.hpp).

#include <string>
#include <utility>

#include "base/overloaded.hpp"
#include "services/delivery/carriers.hpp"

namespace grapevine::services {

using base::Overloaded;

namespace {

// Set in the refs of services' incoming streams, to keep them apart from inbox handles, which count from 1.
constexpr std::uint64_t kOfService = std::uint64_t{1} << 63U;

std::string cause_of_end(const StreamOver& over) {
    switch (over.ending) {
        case StreamEnding::finished: return "finished";
        case StreamEnding::reset: return "reset by the peer, code " + std::to_string(over.code);
        case StreamEnding::reset_here: return "reset here";
        case StreamEnding::lost: return "its session was lost";
        case StreamEnding::leaving: break;
    }
    return "the peer leaves";
}

ByteStreamRef ref_of(const OwnStream& stream) {
    if (stream.opener == StreamOpener::us) return {StreamSide::ours, stream.value};
    return {StreamSide::theirs, stream.value | kOfService};
}

OwnStream stream_of(const ByteStreamRef& ref) {
    if (ref.side == StreamSide::ours) return {StreamOpener::us, ref.value};
    return {StreamOpener::them, ref.value & ~kOfService};
}

}  // namespace

void Carriers::end_own_stream(const OwnStream& stream, std::string_view why) {
    of_services_.erase(ref_of(stream));
    handler_->on_over(stream, why);
}

void Carriers::carry(const TakeStream& taken) {
    const ByteStreamRef ref = ref_of(taken.stream);
    of_services_.insert(ref);
    if (!named_.take(taken.peer, taken.message, ref, wanted_)) end_own_stream(taken.stream, "gone");
}

void Carriers::carry(const StreamDecided& decided) {
    const ByteStreamRef ref = ref_of(decided.stream);
    const bool open = decided.fate == StreamFate::open;
    if (open) of_services_.insert(ref);
    named_.on_finished(delivery::MessageSequence{decided.stream.value},
                       open ? delivery::Ending::acknowledged : delivery::Ending::cancelled, wanted_);
    if (open && !named_.is_open(ref)) end_own_stream(decided.stream, "its session was lost");
}

// A write error ends the stream.
void Carriers::carry(SayOnStream said) {
    const ByteStreamRef ref = ref_of(said.stream);
    const auto taken = named_.write(ref, said.data, node::Last::no);
    if (!taken) {
        end_own_stream(said.stream, taken.error().message);
        return named_.reset(ref, 0, wanted_);
    }
    said.data.erase(said.data.begin(), said.data.begin() + static_cast<std::ptrdiff_t>(*taken));
    handler_->on_taken(said.stream, std::move(said.data));
}

// Dispatches the event to the service that owns the stream, or else to the application.
void Carriers::on_stream(ByteStreamEvent& event) {
    const ByteStreamRef ref = std::visit([](const auto& e) { return e.stream; }, event);
    const OwnStream stream = stream_of(ref);
    const bool is_of_service = ref.side == StreamSide::theirs && (ref.value & kOfService) != 0;
    if (!is_of_service && !of_services_.contains(ref)) {
        report_(std::move(event));
        return;
    }
    std::visit(Overloaded{
                   [&](const StreamBytes& e) {
                       named_.consume(ref, e.data.size());
                       const node::Last last = e.fin ? node::Last::yes : node::Last::no;
                       handler_->on_bytes(stream, e.data, last);
                   },
                   [&](const StreamRoom&) { handler_->on_room(stream); },
                   [&](const StreamOver& e) {
                       of_services_.erase(ref);
                       handler_->on_over(stream, cause_of_end(e));
                   },
               },
               event);
}

void Carriers::carry(const ResetStream& reset) {
    named_.reset(ref_of(reset.stream), reset.code, wanted_);
}

}  // namespace grapevine::services

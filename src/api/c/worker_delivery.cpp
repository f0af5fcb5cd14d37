// Messages and the opening of streams, in both directions.

#include "api/c/worker.hpp"
#include "base/encoding.hpp"
#include "base/utf8.hpp"

namespace grapevine::capi {

namespace {

constexpr std::chrono::seconds kWhyNotLife{1};

static_assert(static_cast<int>(Delivery::Ending::cancelled) - static_cast<int>(Delivery::Ending::unknown_mesh) ==
              GRAPEVINE_CANCELLED - GRAPEVINE_UNKNOWN_MESH);

std::uint32_t code_of(Delivery::Ending ending) {
    if (ending == Delivery::Ending::acknowledged) return GRAPEVINE_OK;
    return GRAPEVINE_UNKNOWN_MESH + static_cast<std::uint32_t>(ending) -
           static_cast<std::uint32_t>(Delivery::Ending::unknown_mesh);
}

std::uint32_t flags_of(const Caller& caller) {
    return flag_if(GRAPEVINE_IS_VOUCHED, caller.is_vouched);
}

Item item_of(std::uint64_t tag, const Incoming& incoming, Answerer answerer) {
    Item item{.kind = GRAPEVINE_MESSAGE,
              .tag = tag,
              .flags = flags_of(incoming.caller) | flag_if(GRAPEVINE_IS_REQUEST, incoming.is_request),
              .name = incoming.name,
              .peer = incoming.from_id,
              .peer_name = incoming.caller.name,
              .data = std::string(base::as_text(incoming.payload)),
              .time_ms = std::chrono::duration_cast<std::chrono::milliseconds>(incoming.time_left).count(),
              .answerer = std::move(answerer)};
    if (!incoming.traceparent.empty()) item.fields.emplace_back("traceparent", incoming.traceparent);
    return item;
}

void check_unused(const std::set<std::string>& used, const std::string& name) {
    if (used.contains(name)) throw Failure{GRAPEVINE_BUSY, "name '" + base::printable(name) + "': is served already"};
}

}  // namespace

Item Worker::done_of(const Delivery& delivery, const std::string& name) {
    Item item{.code = code_of(delivery.ending),
              .peer = delivery.peer_id,
              .data = std::string(base::as_text(delivery.payload))};
    if (delivery.handled == Delivery::Handled::yes) item.flags = GRAPEVINE_HANDLED;
    if (delivery.handled == Delivery::Handled::maybe) item.flags = GRAPEVINE_MAYBE_HANDLED;
    if (item.code == GRAPEVINE_OK) return item;
    if (item.code == GRAPEVINE_NO_SUCH_NODE || item.code == GRAPEVINE_UNREACHABLE) {
        if (why_not_.name != name || why_not_.until < Clock::now())
            why_not_ = {name, node().why_not(name), Clock::now() + kWhyNotLife};
        item.data = why_not_.text;
    }
    const std::string detail = item.data.empty() ? "" : ": " + base::repaired_utf8(item.data);
    item.data = name + ": " + std::string(to_text(delivery.ending)) + detail;
    return item;
}

void Worker::send(const OperationPtr& operation, Sending sending, const std::string& name, std::string_view data,
                  const DeliveryOptions& options) {
    Node& sender = node();
    const auto entry = sent_.emplace(operation->tag(), MessageId{});
    // Owned by both callbacks of a stream. The first stores the accepting peer, and the second reports it.
    const auto peer = sending == Sending::connect ? std::make_shared<std::string>() : nullptr;
    const auto done = [this, operation, entry, peer, name](const Delivery& delivery) {
        sent_.erase(entry);
        if (peer && delivery.ending == Delivery::Ending::acknowledged)
            *peer = delivery.peer_id;
        else
            operation->finish(done_of(delivery, name));
    };
    const auto opened = [this, operation, peer](StreamBuffer::Ptr stream) {
        operation->finish({.handle = open(std::move(stream)), .peer = *peer});
    };
    const auto sent = sending == Sending::connect
                          ? sender.open_stream(name, options.deadline, StreamBuffer::listener(opened), done)
                      : sending == Sending::request ? sender.request(name, base::as_bytes(data), options, done)
                                                    : sender.send(name, base::as_bytes(data), options, done);
    if (sent) {
        entry->second = *sent;
        return;
    }
    sent_.erase(entry);
    if (!has_said_goodbye_) operation->fail(failure_of(sent.error()));
}

// The callbacks of the cancelled messages run later.
void Worker::cancel(std::uint64_t tag) {
    for (auto [entry, end] = sent_.equal_range(tag); node_ && entry != end; ++entry)
        node_->cancel(entry->second);
}

Handle Worker::serve(std::uint64_t tag, const std::string& name, const ServiceOptions& options) {
    check_unused(served_, name);
    const auto handler = [this, tag](const Incoming& incoming, Answerer answerer) {
        reporter_.add(item_of(tag, incoming, std::move(answerer)));
    };
    value_of(node().serve(name, handler, options));
    served_.insert(name);
    return open([this, name] {
        served_.erase(name);
        value_of(node_->serve(name, nullptr));
    });
}

Handle Worker::listen(std::uint64_t tag, const std::string& name, const std::vector<std::string>& allow) {
    check_unused(listened_, name);
    value_of(node().serve_streams(
        name,
        [this, tag](const IncomingStream& incoming) -> std::unique_ptr<StreamListener> {
            if (!reporter_.mailbox().has_room(Lane::accepted)) return nullptr;
            return StreamBuffer::listener([this, tag, incoming](StreamBuffer::Ptr stream) {
                reporter_.add({.kind = GRAPEVINE_STREAM,
                               .tag = tag,
                               .handle = open(std::move(stream)),
                               .flags = flags_of(incoming.caller),
                               .name = incoming.name,
                               .peer = incoming.from_id,
                               .peer_name = incoming.caller.name,
                               .charge = {Lane::accepted}});
            });
        },
        allow));
    listened_.insert(name);
    return open([this, name] {
        listened_.erase(name);
        value_of(node_->serve_streams(name, nullptr));
    });
}

}  // namespace grapevine::capi

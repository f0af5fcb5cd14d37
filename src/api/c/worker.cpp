#include "api/c/worker.hpp"

#include <algorithm>

#include "base/overloaded.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::capi {

namespace {

constexpr std::chrono::seconds kLingerMax{2};  // Longest wait for unfinished work before leaving. A guess.

Item item_of(const telemetry::LogRecord& record) {
    Item item{.kind = GRAPEVINE_LOG,
              .code = static_cast<std::uint32_t>(record.level),
              .name = record.site,
              .data = record.body,
              .time_ms = static_cast<std::int64_t>(record.unix_ns / 1'000'000),
              .charge = {Lane::log}};
    const base::Overloaded text_of{[](const std::string& text) { return text; },
                                   [](bool truth) { return std::string(truth ? "true" : "false"); },
                                   [](auto number) { return std::to_string(number); }};
    for (const telemetry::Attribute& attribute : record.attributes)
        item.fields.emplace_back(attribute.key, std::visit(text_of, attribute.value));
    return item;
}

}  // namespace

Worker::Worker(Loop& loop, Mailbox& mailbox, const NodeSettings& settings) : loop_(loop), reporter_(loop, mailbox) {
    io::Log& log = loop.runtime().log();
    settings.configure(log);
    if (settings.logs_to_queue)
        log.set_sink([this](const telemetry::LogRecord& record) { reporter_.add(item_of(record)); });
    node_ = value_of(Node::start(loop, settings.options));
    node_->on_stop_request([this] { leave(); });
    node_->on_publish_room([this] { publish_waiting(); });
    report_changes();
    linger_ = {this, [](Worker* self) { self->loop_.runtime().defer([self] { self->say_goodbye(); }); }};
    lingering_ = linger_;
}

Node& Worker::node() {
    if (!node_) throw Failure{GRAPEVINE_CLOSED, "node: has stopped"};
    return *node_;
}

void Worker::leave() {
    if (std::exchange(is_leaving_, true)) return;
    loop_.after(kLingerMax, [this] { say_goodbye(); });
    linger_.reset();
}

void Worker::say_goodbye() {
    if (!std::exchange(has_said_goodbye_, true)) node_->shutdown([this](const Status& result) { abandon(result); });
}

void Worker::abandon(const Status& handed_over) {
    is_leaving_ = has_said_goodbye_ = true;
    node_.reset();
    unpublished_.clear();
    for (const auto& [handle, reader] : readers_)
        reader->on_node_gone();
    reporter_.flush();
    reporter_.mailbox().note_stopped(handed_over ? Failure{GRAPEVINE_OK, ""} : failure_of(handed_over.error()));
    if (is_quitting_) loop_.stop();
}

void Worker::quit() {
    is_quitting_ = true;
    node_ ? leave() : loop_.stop();
}

Handle Worker::open(std::function<void()> close) {
    return closers_.emplace(reporter_.mailbox().open(kOther), std::move(close)).first->first;
}

Handle Worker::open(StreamBuffer::Ptr stream) {
    return streams_.emplace(reporter_.mailbox().open(kStream), std::move(stream)).first->first;
}

void Worker::close(Handle handle) {
    if (const auto stream = streams_.extract(handle)) stream.mapped()->close(lingering_.lock());
    if (const auto closer = closers_.extract(handle); closer && node_) closer.mapped()();
    readers_.erase(handle);
    watches_.erase(handle);
}

void Worker::read(const OperationPtr& operation, Handle source) {
    if (streams_.contains(source)) return stream(source).read(operation);
    if (node_) reader(source).read(operation);
}

std::function<void(const Status&)> Worker::on_stored(const Publication& events) {
    return [this, progress = events.progress, operation = events.operation](const Status& status) {
        if (!status)
            operation->fail(has_said_goodbye_ ? Failure{GRAPEVINE_CLOSED, status.error().message}
                                              : failure_of(status.error()));
        else if (--progress->awaited == 0)
            operation->finish({.position = progress->last});
    };
}

// Events are stored in order, so a callback on the last one suffices. Duplicates break that order, so each event with
// an id gets its own callback.
bool Worker::try_publish(Publication& events) {
    const std::size_t count = std::max<std::size_t>(events.sizes.size(), 1);
    Headers& headers = events.options.headers;
    const auto id = events.sizes.empty()
                        ? headers.end()
                        : std::ranges::find(headers, wire::kEventIdHeader, &Headers::value_type::first);
    while (events.accepted < count) {
        const bool is_last = events.accepted + 1 == count, is_awaited = is_last || id != headers.end();
        const std::size_t size = is_last ? events.data.size() - events.accepted_bytes : events.sizes[events.accepted];
        if (id != headers.end()) id->second += '/' + std::to_string(events.accepted + 1);
        const auto position =
            node().publish(events.topic, base::as_bytes(events.data).subspan(events.accepted_bytes, size),
                           events.options, is_awaited ? on_stored(events) : nullptr);
        if (id != headers.end()) id->second.resize(id->second.rfind('/'));
        if (!position && position.error().code == Error::Code::busy) return false;
        if (!position) {
            events.operation->fail(failure_of(position.error()));
            break;
        }
        events.progress->awaited += is_awaited && !is_last ? 1U : 0U;
        events.progress->last = *position;
        ++events.accepted;
        events.accepted_bytes += size;
    }
    return true;
}

void Worker::publish(Publication publication) {
    const std::string_view tenant = std::string_view(publication.topic).substr(0, publication.topic.find('/'));
    if (!unpublished_.contains(tenant) && try_publish(publication)) return;
    auto& waiting = unpublished_[std::string(tenant)];
    publication.keep = lingering_.lock();
    waiting.push_back(std::move(publication));
}

void Worker::publish_waiting() {
    for (auto& [tenant, waiting] : unpublished_)
        while (!waiting.empty() && try_publish(waiting.front()))
            waiting.pop_front();
    std::erase_if(unpublished_, [](const auto& entry) { return entry.second.empty(); });
}

Handle Worker::add(std::unique_ptr<EventReader> reader) {
    return readers_.emplace(reporter_.mailbox().open(kSubscription), std::move(reader)).first->first;
}

}  // namespace grapevine::capi

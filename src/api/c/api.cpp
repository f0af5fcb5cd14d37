// The functions of grapevine.h. Each checks its arguments, and hands a command to the node's thread.

#include <numeric>

#include <grapevine.h>

#include "api/c/arguments.hpp"
#include "api/c/node_thread.hpp"
#include "host/control/control.hpp"
#include "platform/net/stream_io.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::capi {

namespace {

constexpr std::size_t kPublishedAtOnceMax = 65536;

// Not noexcept, because pthread_cancel() unwinds through here.
template <typename Work>
grapevine_error* guarded(Work work) {
    try {
        work();
        return nullptr;
    } catch (const Failure& failure) {
        return pack(failure.code, failure.message);
    } catch (const std::bad_alloc&) {
        return pack(GRAPEVINE_EXHAUSTED, "out of memory");
    } catch (const std::exception& error) {
        return pack(GRAPEVINE_FAILED, error.what());
    }
}

// Sets `*out` to what `make` returns.
template <typename T, typename Make>
grapevine_error* returning(std::string_view argument, T* out, Make make) {
    return guarded([&] {
        require(argument, out);
        *out = make();
    });
}

template <typename List>
grapevine_error* listing(grapevine_node node, grapevine_batch** batch, List list, const HandleUse& use = {}) {
    return returning("batch", batch, [&] { return pack(find_node(node)->call(list, use)); });
}

template <typename Work>
grapevine_error* posting(grapevine_node node, Work work, const HandleUse& use = {}) {
    return guarded([&] { find_node(node)->mailbox().submit(work, {}, use); });
}

grapevine_error* sending(grapevine_node node, std::uint64_t tag, Worker::Sending kind, const char* name,
                         const void* data, std::size_t size, const grapevine_send_options* given) {
    return guarded([&] {
        DeliveryOptions options = options_of(given);
        const bool is_plain = options.repetition == DeliveryOptions::Repetition::unsafe &&
                              options.ordering == DeliveryOptions::Ordering::none && options.traceparent.empty();
        if (kind == Worker::Sending::connect && !is_plain) refuse("options", "a stream has only timeout_ms");
        auto begin = [kind, to = text_of("name", name), payload = std::string(data_of("data", data, size)),
                      options = std::move(options)](Worker& worker, const OperationPtr& operation) {
            worker.send(operation, kind, to, payload, options);
        };
        find_node(node)->begin(tag, {Lane::messages, size}, std::move(begin));
    });
}

void publish(grapevine_node node, std::uint64_t tag, Publication events) {
    const Charge charge{Lane::events, events.data.size() + events.sizes.size() * sizeof(std::uint32_t)};
    find_node(node)->begin(tag, charge,
                           [events = std::move(events)](Worker& worker, const OperationPtr& operation) mutable {
                               events.operation = operation;
                               worker.publish(std::move(events));
                           });
}

Answer answer_of(std::uint32_t code, std::string_view data) {
    if (code == GRAPEVINE_OK) return {Answer::Disposition::done, {data.begin(), data.end()}};
    if (code != GRAPEVINE_HANDLER_FAILED && code != GRAPEVINE_REFUSED)
        refuse("code", "must be GRAPEVINE_OK, GRAPEVINE_HANDLER_FAILED or GRAPEVINE_REFUSED");
    const std::string_view text = data.substr(0, wire::kOutcomeTextMax);
    return {code == GRAPEVINE_REFUSED ? Answer::Disposition::refused : Answer::Disposition::failed,
            {text.begin(), text.end()}};
}

// Answers a received message. Returns false if there is no such message.
bool answer(Mailbox& mailbox, Handle message, Answer given) {
    Answerer answerer = mailbox.take_answerer(message);
    if (!answerer) return false;
    mailbox.submit(
        [answerer = std::move(answerer), given = std::move(given)](Worker&) mutable { answerer(std::move(given)); });
    return true;
}

// Loops, because another thread may take the items that made the descriptor readable.
std::vector<Item> receive(Mailbox& mailbox, int timeout_ms) {
    const Clock::time_point end = Clock::now() + std::chrono::milliseconds(timeout_ms);
    std::vector<Item> items = mailbox.receive();
    for (int left = timeout_ms; items.empty() && left != 0;) {
        if (!io::wait_for({mailbox.descriptor()}, std::chrono::milliseconds(left))) break;
        items = mailbox.receive();
        if (left > 0)
            left = static_cast<int>(
                std::max<std::int64_t>(0, std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now()).count()));
    }
    return items;
}

}  // namespace

}  // namespace grapevine::capi

using namespace grapevine;
using namespace grapevine::capi;

void grapevine_free(const void* memory) {
    release(memory);
}

grapevine_error* grapevine_start(const char* const* settings, grapevine_node* node) {
    return returning("node", node, [&] { return start_node(read_settings(settings)); });
}

grapevine_error* grapevine_leave(grapevine_node node) {
    return posting(node, [](Worker& worker) { worker.leave(); });
}

grapevine_error* grapevine_stop(grapevine_node node) {
    return guarded([&] { stop_node(node); });
}

grapevine_error* grapevine_descriptor(grapevine_node node, int* descriptor) {
    return returning("descriptor", descriptor, [&] { return find_node(node)->mailbox().descriptor(); });
}

grapevine_error* grapevine_receive(grapevine_node node, int timeout_ms, grapevine_batch** batch) {
    return returning("batch", batch, [&] { return pack(receive(find_node(node)->mailbox(), timeout_ms)); });
}

grapevine_error* grapevine_self(grapevine_node node, grapevine_batch** batch) {
    return listing(node, batch, [](Worker& worker) { return std::vector{worker.self()}; });
}

grapevine_error* grapevine_members(grapevine_node node, grapevine_batch** batch) {
    return listing(node, batch, [](Worker& worker) { return worker.members(); });
}

grapevine_error* grapevine_health(grapevine_node node, grapevine_batch** batch) {
    return listing(node, batch, [](Worker& worker) { return worker.health(); });
}

grapevine_error* grapevine_watch(grapevine_node node, uint64_t tag, uint32_t kind, grapevine_handle* watch) {
    return returning("watch", watch, [&] {
        if (kind != GRAPEVINE_MEMBER && kind != GRAPEVINE_ISSUE)
            refuse("kind", "must be GRAPEVINE_MEMBER or GRAPEVINE_ISSUE");
        return find_node(node)->call(
            [&](Worker& worker) { return worker.watch(tag, static_cast<grapevine_kind>(kind)); });
    });
}

grapevine_error* grapevine_close(grapevine_node node, grapevine_handle handle) {
    return guarded([&] {
        const auto thread = find_node(node);
        if (answer(thread->mailbox(), handle, {Answer::Disposition::refused})) return;
        thread->mailbox().submit([handle](Worker& worker) { worker.close(handle); }, {},
                                 {"handle", handle, kAnyKind, true});
    });
}

grapevine_error* grapevine_send(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                const grapevine_send_options* options) {
    return sending(node, tag, Worker::Sending::send, name, data, size, options);
}

grapevine_error* grapevine_request(grapevine_node node, uint64_t tag, const char* name, const void* data, size_t size,
                                   const grapevine_send_options* options) {
    return sending(node, tag, Worker::Sending::request, name, data, size, options);
}

grapevine_error* grapevine_cancel(grapevine_node node, uint64_t tag) {
    return posting(node, [tag](Worker& worker) { worker.cancel(tag); });
}

grapevine_error* grapevine_serve(grapevine_node node, uint64_t tag, const char* name,
                                 const grapevine_serve_options* options, grapevine_handle* service) {
    return returning("service", service, [&] {
        return find_node(node)->call([tag, served = text_of("name", name), limits = options_of(options)](
                                         Worker& worker) { return worker.serve(tag, served, limits); });
    });
}

grapevine_error* grapevine_answer(grapevine_node node, grapevine_handle message, uint32_t code, const void* data,
                                  size_t size) {
    return guarded([&] {
        if (size > wire::kDeliverPayloadMax)
            refuse("data", "a reply of " + std::to_string(size) + " bytes is more than 60 KiB");
        if (!answer(find_node(node)->mailbox(), message, answer_of(code, data_of("data", data, size))))
            throw Failure{GRAPEVINE_CLOSED,
                          "message " + std::to_string(message) + ": was already answered, or its deadline has passed"};
    });
}

grapevine_error* grapevine_connect(grapevine_node node, uint64_t tag, const char* name,
                                   const grapevine_send_options* options) {
    return sending(node, tag, Worker::Sending::connect, name, nullptr, 0, options);
}

grapevine_error* grapevine_listen(grapevine_node node, uint64_t tag, const char* name,
                                  const grapevine_serve_options* options, grapevine_handle* listener) {
    return returning("listener", listener, [&] {
        return find_node(node)->call([tag, served = text_of("name", name), allow = options_of(options).allow](
                                         Worker& worker) { return worker.listen(tag, served, allow); });
    });
}

grapevine_error* grapevine_read(grapevine_node node, uint64_t tag, grapevine_handle source) {
    return guarded([&] {
        const auto begin = [source](Worker& worker, const OperationPtr& operation) { worker.read(operation, source); };
        find_node(node)->begin(tag, {Lane::reads, 0, source}, begin, {"source", source, kStream | kSubscription});
    });
}

grapevine_error* grapevine_write(grapevine_node node, uint64_t tag, grapevine_handle stream, const void* data,
                                 size_t size) {
    return guarded([&] {
        auto begin = [stream, bytes = std::string(data_of("data", data, size))](Worker& worker,
                                                                                const OperationPtr& operation) mutable {
            worker.stream(stream).write(operation, std::move(bytes));
        };
        find_node(node)->begin(tag, {Lane::writes, 0, stream}, std::move(begin), {"stream", stream, kStream});
    });
}

grapevine_error* grapevine_finish(grapevine_node node, grapevine_handle stream) {
    return posting(node, [stream](Worker& worker) { worker.stream(stream).finish(); }, {"stream", stream, kStream});
}

grapevine_error* grapevine_reset(grapevine_node node, grapevine_handle stream, uint32_t code) {
    const auto reset = [stream, code](Worker& worker) {
        worker.stream(stream).reset(code);
        worker.close(stream);
    };
    return posting(node, reset, {"stream", stream, kStream, true});
}

grapevine_error* grapevine_call(grapevine_node node, uint64_t tag, const char* operation, const char* arguments) {
    return guarded([&] {
        const std::string json = arguments != nullptr ? text_of("arguments", arguments, host::kControlLineMax) : "";
        auto begin = [name = text_of("operation", operation), json](Worker& worker, const OperationPtr& call) {
            worker.node().call(name, json, [call](Result<std::string> result) {
                result ? call->finish({.data = std::move(*result)}) : call->fail(failure_of(result.error()));
            });
        };
        find_node(node)->begin(tag, {Lane::messages, json.size()}, std::move(begin));
    });
}

grapevine_error* grapevine_set_forwarding(grapevine_node node, const char* const* rules) {
    return guarded([&] {
        find_node(node)->call(
            [options = read_forwarding(rules)](Worker& worker) { value_of(worker.node().set_forwarding(options)); });
    });
}

grapevine_error* grapevine_publish(grapevine_node node, uint64_t tag, const char* topic, const void* data, size_t size,
                                   const grapevine_publish_options* options) {
    return guarded([&] {
        publish(node, tag,
                {nullptr, text_of("topic", topic), std::string(data_of("data", data, size)), options_of(options)});
    });
}

grapevine_error* grapevine_publish_many(grapevine_node node, uint64_t tag, const char* topic, const void* data,
                                        const uint32_t* sizes, size_t count, const grapevine_publish_options* options) {
    return guarded([&] {
        if (count == 0 || count > kPublishedAtOnceMax)
            refuse("count", "must be 1 to 65,536, not " + std::to_string(count));
        require("sizes", sizes);
        const std::string_view all = data_of("data", data, std::accumulate(sizes, sizes + count, std::size_t{0}));
        publish(node, tag,
                {nullptr, text_of("topic", topic), std::string(all), options_of(options), {sizes, sizes + count}});
    });
}

grapevine_error* grapevine_subscribe(grapevine_node node, const char* pattern,
                                     const grapevine_subscribe_options* options, grapevine_handle* subscription) {
    return returning("subscription", subscription, [&] {
        return find_node(node)->call([topics = text_of("pattern", pattern), how = options_of(options)](Worker& worker) {
            return worker.add(std::make_unique<EventReader>(worker.node(), worker.reporter(), topics, how));
        });
    });
}

grapevine_error* grapevine_consume(grapevine_node node, const char* pattern, const char* group,
                                   const grapevine_group_options* options, grapevine_handle* subscription) {
    return returning("subscription", subscription, [&] {
        return find_node(node)->call([topics = text_of("pattern", pattern), name = text_of("group", group),
                                      how = options_of(options)](Worker& worker) {
            return worker.add(std::make_unique<EventReader>(worker.node(), worker.reporter(), topics, name, how));
        });
    });
}

grapevine_error* grapevine_settle(grapevine_node node, grapevine_handle subscription, uint64_t number,
                                  const char* failure) {
    return guarded([&] {
        const auto why = failure != nullptr ? std::optional(text_of("failure", failure)) : std::nullopt;
        find_node(node)->mailbox().submit([=](Worker& worker) { worker.reader(subscription).settle(number, why); }, {},
                                          {"subscription", subscription, kSubscription});
    });
}

grapevine_error* grapevine_cursor(grapevine_node node, grapevine_handle subscription, uint64_t count, char** cursor) {
    const auto make = [subscription, count](Worker& worker) { return worker.reader(subscription).cursor(count); };
    return returning("cursor", cursor,
                     [&] { return pack(find_node(node)->call(make, {"subscription", subscription, kSubscription})); });
}

grapevine_error* grapevine_waiting_for(grapevine_node node, grapevine_handle subscription, grapevine_batch** batch) {
    const auto list = [subscription](Worker& worker) { return worker.reader(subscription).waiting_for(); };
    return listing(node, batch, list, {"subscription", subscription, kSubscription});
}

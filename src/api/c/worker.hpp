#pragma once

// A node as the C interface sees it. It belongs to the node's thread, where commands call it. Its functions throw
// Failure. The mailbox has checked each handle that they are given.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/c/event_reader.hpp"
#include "api/c/operation.hpp"
#include "api/c/settings.hpp"
#include "api/c/stream_buffer.hpp"

namespace grapevine::capi {

// One event, or many of one topic.
struct Publication {
    OperationPtr operation;
    std::string topic, data;
    PublishOptions options;
    std::vector<std::uint32_t> sizes{};  // Payload sizes, if there are several events.
    std::size_t accepted = 0, accepted_bytes = 0;
    std::shared_ptr<void> keep{};  // Owned with Worker::linger_; delays leaving until this is done.
    struct Progress {
        std::size_t awaited = 1;  // Pending callbacks. The last event's is counted from the start.
        Position last{};
    };
    std::shared_ptr<Progress> progress = std::make_shared<Progress>();  // Owned here and by the callbacks.
};

class Worker {
public:
    enum class Sending : std::uint8_t { send, request, connect };

    Worker(Loop& loop, Mailbox& mailbox, const NodeSettings& settings);

    [[nodiscard]] Reporter& reporter() { return reporter_; }
    // Throws if the node has stopped.
    [[nodiscard]] Node& node();
    void leave();
    // Leaves, and then stops the loop.
    void quit();
    // Destroys the node, whether or not it has said goodbye to its peers.
    void abandon(const Status& handed_over = {});
    void close(Handle handle);

    // worker_directory.cpp
    [[nodiscard]] Item self();
    [[nodiscard]] std::vector<Item> members();
    [[nodiscard]] std::vector<Item> health();
    [[nodiscard]] Handle watch(std::uint64_t tag, grapevine_kind kind);

    // worker_delivery.cpp
    void send(const OperationPtr& operation, Sending sending, const std::string& name, std::string_view data,
              const DeliveryOptions& options);
    void cancel(std::uint64_t tag);
    [[nodiscard]] Handle serve(std::uint64_t tag, const std::string& name, const ServiceOptions& options);
    [[nodiscard]] Handle listen(std::uint64_t tag, const std::string& name, const std::vector<std::string>& allow);

    [[nodiscard]] StreamBuffer& stream(Handle handle) { return *streams_.at(handle); }
    void read(const OperationPtr& operation, Handle source);
    void publish(Publication publication);
    [[nodiscard]] Handle add(std::unique_ptr<EventReader> reader);
    [[nodiscard]] EventReader& reader(Handle handle) { return *readers_.at(handle); }

private:
    struct Watch {
        std::uint64_t tag;
        grapevine_kind kind;
    };

    void say_goodbye();
    // Returns false if the log is busy. The remaining events then have to wait.
    [[nodiscard]] bool try_publish(Publication& events);
    [[nodiscard]] std::function<void(const Status&)> on_stored(const Publication& events);
    void publish_waiting();
    [[nodiscard]] Handle open(std::function<void()> close);
    [[nodiscard]] Handle open(StreamBuffer::Ptr stream);
    [[nodiscard]] Item done_of(const Delivery& delivery, const std::string& name);
    void report_changes();
    void tell_watches(Item item);

    Loop& loop_;
    Reporter reporter_;
    bool is_leaving_ = false, has_said_goodbye_ = false, is_quitting_ = false;
    // Delays leaving until unfinished work is done. Owned here until the node begins to leave, and by each piece of
    // work that it waits for. Leaving resumes when the last owner releases it.
    std::shared_ptr<void> linger_;
    std::weak_ptr<void> lingering_;
    std::map<Handle, StreamBuffer::Ptr> streams_;
    std::map<Handle, std::unique_ptr<EventReader>> readers_;
    std::map<Handle, std::function<void()>> closers_;  // For each remaining handle, the function that closes it.
    std::map<Handle, Watch> watches_;
    std::set<std::string> served_, listened_;
    std::multimap<std::uint64_t, MessageId> sent_;  // Messages that have no outcome yet, by tag.
    // Publications waiting for a busy log, queued per tenant so that other tenants are not blocked.
    std::map<std::string, std::deque<Publication>, std::less<>> unpublished_;
    struct {
        std::string name, text;
        Clock::time_point until;
    } why_not_;  // Cached: it is costly to compute, and messages to one name fail together.
    std::unique_ptr<Node> node_;
};

}  // namespace grapevine::capi

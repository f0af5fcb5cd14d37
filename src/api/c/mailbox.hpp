#pragma once

// The state that a node's thread shares with the application's threads, under one mutex: commands for the node, items
// for the application, and which handles are open. Every function is safe from any thread.
//
// The queue is bounded without ever making the node's thread wait:
//
//  1. An operation is charged from its submission until its DONE is received. Beyond its lane's limit it is refused.
//  2. Changes and the log are dropped beyond their limit, and one LOST says so.
//  3. A service hands over only so many messages at a time, and those whose deadline has passed are removed.

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <unordered_map>
#include <vector>

#include "api/c/item.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/readiness.hpp"

namespace grapevine::capi {

class Worker;
using Command = std::function<void(Worker&)>;

// Bit flags, since a function may accept several kinds.
enum HandleKind : std::uint8_t { kStream = 1, kSubscription = 2, kOther = 4, kAnyKind = 7 };

// An argument that must be an open handle.
struct HandleUse {
    const char* argument = "";
    Handle handle = 0;
    unsigned kinds = 0;  // 0: there is no such argument.
    bool closes = false;
};

class Mailbox {
public:
    // `wake` makes the node's thread call take_commands(). Throws if there is no descriptor left.
    explicit Mailbox(std::function<void()> wake);

    [[nodiscard]] int descriptor() const { return ready_.fd(); }

    // Queues a command. Throws CLOSED, INVALID (wrong kind of handle), BUSY (a second read or write) or AGAIN; in that
    // case nothing is queued.
    void submit(Command command, const Charge& charge = {}, const HandleUse& use = {});
    // Queues a final command. No command is accepted after it.
    void submit_last(Command command);
    // Closes a message and returns its answerer, which is empty if the message was not open.
    [[nodiscard]] Answerer take_answerer(Handle message);
    [[nodiscard]] std::vector<Item> receive();

    // Removes and returns the queued commands. Only the node's thread calls this.
    [[nodiscard]] std::vector<Command> take_commands();
    [[nodiscard]] Handle open(HandleKind kind);
    [[nodiscard]] bool has_room(Lane lane);
    void put(std::vector<Item>& items);
    // Records that the node has stopped. `end` has the code GRAPEVINE_OK if all events were handed over.
    void note_stopped(Failure end = {GRAPEVINE_OK, ""});
    // Returns the value that was passed to note_stopped(). Callable from any thread.
    [[nodiscard]] Failure end();

private:
    struct OpenHandle {
        HandleKind kind;
        bool is_read = false, is_written = false;
    };
    struct Message {
        Item item;  // Once the application has received the item, only its answerer is kept.
        Clock::time_point deadline;
    };
    struct Load {
        std::size_t count = 0, bytes = 0;
    };

    [[nodiscard]] OpenHandle* check(const HandleUse& use, Lane lane);
    [[nodiscard]] bool fits(const Charge& charge) const;
    void discharge(const Item& item);
    void expire_messages(Clock::time_point now);
    [[nodiscard]] bool has_ended() const;
    void update_descriptor();

    std::function<void()> wake_;
    io::ReadyFlag ready_;
    std::mutex mutex_;
    bool is_stopped_ = false, is_closed_ = false;
    Failure end_{GRAPEVINE_OK, ""};
    std::vector<Command> commands_;
    std::deque<Item> items_;
    std::array<Load, static_cast<std::size_t>(Lane::count_)> loads_{};
    std::unordered_map<Handle, OpenHandle> handles_;
    std::set<Handle> lost_;               // Watches that have a LOST item in the queue; 0 stands for the log.
    std::map<Handle, Message> messages_;  // In the order of their arrival.
    Handle last_received_ = 0;            // The last message that the application received.
    Clock::time_point next_expiry_ = Clock::time_point::max();
};

}  // namespace grapevine::capi

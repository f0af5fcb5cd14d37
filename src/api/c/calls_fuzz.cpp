// Three threads call the C interface in any order, with any handles, on two nodes that reach each other over loopback.
// Nodes and handles outlive an input, so that short inputs reach deep states; a finding may need the inputs before it.
// Besides what the sanitizers see: each operation that was accepted has ended once when its node says STOPPED.

#include <array>
#include <atomic>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <grapevine.h>

#include "base/assert.hpp"

namespace {

constexpr std::size_t kThreads = 3;

// The last handles that were seen, open or not.
class Handles {
public:
    void add(grapevine_handle handle) {
        if (handle != 0) all_[next_++ % all_.size()] = handle;
    }
    [[nodiscard]] grapevine_handle pick(std::size_t choice) const { return all_[choice % all_.size()]; }

private:
    std::array<std::atomic<grapevine_handle>, 8> all_{};
    std::atomic<std::size_t> next_{0};
};

struct Slot {
    std::atomic<grapevine_node> node{0};
    Handles streams, messages, others;
    std::mutex receiving;  // Held from taking items until they are accounted for.
};

struct World {
    std::array<Slot, 2> slots;
    std::atomic<std::uint64_t> last_tag{0};
    std::mutex mutex;
    std::set<std::pair<grapevine_node, std::uint64_t>> accepted, ended;
} world;

bool succeeds(grapevine_error* error) {
    GRAPEVINE_ASSERT(error == nullptr || (error->code != GRAPEVINE_OK && error->message[0] != '\0'),
                     "an error says why");
    grapevine_free(error);
    return error == nullptr;
}

class Caller {
public:
    explicit Caller(std::span<const std::uint8_t> input) : input_(input) {}

    void run() {
        while (!input_.empty()) {
            slot_ = &world.slots[byte() % 2];
            node_ = slot_->node;
            const std::uint8_t group = byte() % 8;
            if (node_ == 0) start();
            if (group == 0) call_node();
            if (group == 1 || group == 2) call_opening();
            if (group == 3 || group == 4) call_operation();
            if (group == 5) call_handle();
            if (group >= 6) receive();
        }
    }

private:
    std::uint8_t byte() {
        if (input_.empty()) return 0;
        const std::uint8_t first = input_.front();
        input_ = input_.subspan(1);
        return first;
    }

    const char* text() {
        constexpr std::array<const char*, 12> kTexts{"m.n", "m.n", "m.n/s", "",     "",    "/s",
                                                     "t/a", "t/a", "t/**",  "\xff", "x y", nullptr};
        return kTexts[byte() % kTexts.size()];
    }

    grapevine_handle handle(const Handles& likely) {
        const std::uint8_t choice = byte();
        const Slot& any = world.slots[choice / 16 % 2];
        return (choice < 192 ? likely : choice < 224 ? any.others : any.streams).pick(choice);
    }

    template <typename Options>
    const Options* maybe(Options& options) {
        const std::uint8_t choice = byte();
        options.size = choice < 240 ? sizeof options : choice % 16U;
        return choice < 128 ? nullptr : &options;
    }

    void start() {
        grapevine_batch* other = nullptr;
        const bool has_other = succeeds(grapevine_self(world.slots[slot_ == world.slots.data() ? 1 : 0].node, &other));
        const std::string seed = has_other ? std::string("seeds=") + other->first->data.data : "mdns=false";
        grapevine_free(other);
        const std::array<const char*, 7> settings{"mesh=m",       "type=n",    "bind=127.0.0.1:0",
                                                  "log_to=queue", "log=debug", seed.c_str()};
        GRAPEVINE_ASSERT(succeeds(grapevine_start(settings.data(), &node_)), "a node starts");
        grapevine_node none = 0;
        if (!slot_->node.compare_exchange_strong(none, node_)) succeeds(grapevine_stop(node_));
    }

    void call_node() {
        grapevine_batch* batch = nullptr;
        int descriptor = -1;
        const std::array<const char*, 3> rules{byte() % 2 == 0 ? "expose=s=/nowhere" : text(), "allow=s=m"};
        const std::uint8_t choice = byte();
        if (choice == 254) succeeds(grapevine_leave(node_));
        if (choice == 255) stop();
        switch (choice % 6) {
            case 0: succeeds(grapevine_self(node_, &batch)); break;
            case 1: succeeds(grapevine_members(node_, &batch)); break;
            case 2: succeeds(grapevine_health(node_, byte() < 250 ? &batch : nullptr)); break;
            case 3: succeeds(grapevine_descriptor(node_, &descriptor)); break;
            case 4: succeeds(grapevine_cancel(node_, world.last_tag - byte() % 4U)); break;
            default: succeeds(grapevine_set_forwarding(node_, rules.data())); break;
        }
        grapevine_free(batch);
    }

    void call_opening() {
        const char* const allowed[] = {byte() < 200 ? nullptr : text(), nullptr};
        grapevine_serve_options serve{0, byte() % 4U, byte() % 4U, byte(), allowed};
        grapevine_subscribe_options subscribe{0, byte() % 4 - 1, byte() < 240 ? nullptr : text(), byte() % 3U};
        grapevine_handle opened = 0;
        const std::uint8_t choice = byte() % 4;
        const char* name = text();
        if (choice == 0) succeeds(grapevine_serve(node_, 0, name, maybe(serve), &opened));
        if (choice == 1) succeeds(grapevine_listen(node_, 0, name, maybe(serve), &opened));
        if (choice == 2) succeeds(grapevine_subscribe(node_, name, maybe(subscribe), &opened));
        if (choice == 3) succeeds(grapevine_watch(node_, 0, GRAPEVINE_MEMBER + byte() % 3U, &opened));
        (choice == 2 ? slot_->streams : slot_->others).add(opened);
    }

    void call_operation() {
        const std::string data(std::size_t{1} << byte() % 18U, 'x');
        const grapevine_field header{text(), {data.data(), byte() % 2U}};
        grapevine_send_options send{0, byte(), byte() % 5U, byte() < 240 ? nullptr : text()};
        grapevine_publish_options publish{0, &header, byte() % 2U, byte() / 255U};
        const std::uint64_t tag = ++world.last_tag;
        grapevine_error* error = nullptr;
        const char* name = text();
        const std::vector<std::uint32_t> sizes(byte() % 5U, static_cast<std::uint32_t>(data.size() / 4));
        switch (byte() % 8) {
            case 7:
                error = grapevine_call(node_, tag, byte() < 128 ? "status" : name, byte() < 128 ? nullptr : text());
                break;
            case 0: error = grapevine_send(node_, tag, name, data.data(), data.size(), maybe(send)); break;
            case 1: error = grapevine_request(node_, tag, name, data.data(), data.size(), maybe(send)); break;
            case 2: error = grapevine_connect(node_, tag, name, maybe(send)); break;
            case 3: error = grapevine_publish(node_, tag, name, data.data(), data.size(), maybe(publish)); break;
            case 4: error = grapevine_read(node_, tag, handle(slot_->streams)); break;
            case 6:
                error =
                    grapevine_publish_many(node_, tag, name, data.data(), sizes.data(), sizes.size(), maybe(publish));
                break;
            default: error = grapevine_write(node_, tag, handle(slot_->streams), data.data(), data.size()); break;
        }
        if (!succeeds(error)) return;
        const std::lock_guard lock(world.mutex);
        world.accepted.emplace(node_, tag);
    }

    void call_handle() {
        grapevine_batch* batch = nullptr;
        char* cursor = nullptr;
        const grapevine_handle stream = handle(slot_->streams);
        const grapevine_handle message = handle(slot_->messages);
        switch (byte() % 8) {
            case 0: succeeds(grapevine_close(node_, stream)); break;
            case 1: succeeds(grapevine_close(node_, slot_->others.pick(byte()))); break;
            case 2: succeeds(grapevine_close(node_, message)); break;
            case 3: succeeds(grapevine_finish(node_, stream)); break;
            case 4: succeeds(grapevine_reset(node_, stream, byte())); break;
            case 5: succeeds(grapevine_cursor(node_, stream, byte() % 8U, &cursor)); break;
            case 6:
                succeeds(grapevine_waiting_for(node_, stream, &batch));
                succeeds(grapevine_settle(node_, stream, 1, nullptr));
                break;
            default: succeeds(grapevine_answer(node_, message, byte() % 2U * GRAPEVINE_HANDLER_FAILED, "y", 1)); break;
        }
        grapevine_free(batch);
        grapevine_free(cursor);
    }

    void receive() {
        grapevine_batch* batch = nullptr;
        std::unique_lock in_order(slot_->receiving);
        if (!succeeds(grapevine_receive(node_, byte() / 224, &batch))) return;
        bool has_stopped = false;
        for (const grapevine_item* item = batch->first; item != nullptr; item = item->next) {
            if (item->kind == GRAPEVINE_MESSAGE) slot_->messages.add(item->handle);
            if (item->kind == GRAPEVINE_STREAM || item->kind == GRAPEVINE_DONE) slot_->streams.add(item->handle);
            has_stopped = item->kind == GRAPEVINE_STOPPED;
            const std::lock_guard lock(world.mutex);
            if (item->kind == GRAPEVINE_DONE)
                GRAPEVINE_ASSERT(world.ended.emplace(node_, item->tag).second, "ends once");
            for (auto each = world.accepted.lower_bound({node_, 0});
                 has_stopped && each != world.accepted.end() && each->first == node_; ++each)
                GRAPEVINE_ASSERT(world.ended.contains(*each), "every operation ends before STOPPED");
        }
        grapevine_free(batch);
        in_order.unlock();
        if (has_stopped) stop();
    }

    void stop() {
        succeeds(grapevine_stop(node_));
        const std::lock_guard in_order(slot_->receiving);
        const std::lock_guard lock(world.mutex);
        for (auto* tags : {&world.accepted, &world.ended})
            std::erase_if(*tags, [this](const auto& each) { return each.first == node_; });
        grapevine_node stopped = node_;
        slot_->node.compare_exchange_strong(stopped, 0);
    }

    std::span<const std::uint8_t> input_;
    Slot* slot_ = nullptr;
    grapevine_node node_ = 0;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::vector<std::jthread> threads;
    for (std::size_t thread = 0; thread < kThreads; ++thread)
        threads.emplace_back([=] { Caller({data + thread * (size / kThreads), size / kThreads}).run(); });
    return 0;
}

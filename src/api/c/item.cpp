#include "api/c/item.hpp"

#include <algorithm>
#include <atomic>
#include <new>

namespace grapevine::capi {

namespace {

constexpr grapevine_error kNoMemory{GRAPEVINE_EXHAUSTED, "out of memory"};

// Copies strings back to back, each NUL-terminated.
class TextArea {
public:
    explicit TextArea(void* begin) : next_(static_cast<char*>(begin)) {}

    grapevine_bytes add(std::string_view text) {
        const grapevine_bytes added{next_, text.size()};
        next_ = std::ranges::copy(text, next_).out;
        *next_++ = '\0';
        return added;
    }

private:
    char* next_;
};

std::size_t text_bytes(const Item& item) {
    std::size_t bytes = item.name.size() + item.peer.size() + item.peer_name.size() + item.data.size() + 4;
    for (const auto& [name, value] : item.fields)
        bytes += name.size() + value.size() + 2;
    return bytes;
}

}  // namespace

Failure failure_of(const Error& error) {
    static_assert(static_cast<int>(Error::Code::denied) + GRAPEVINE_FAILED == GRAPEVINE_DENIED);
    return {static_cast<grapevine_code>(static_cast<int>(error.code) + GRAPEVINE_FAILED), error.message};
}

Failure current_failure() {
    try {
        throw;
    } catch (Failure& failure) {
        return std::move(failure);
    } catch (const std::bad_alloc&) {
        return {GRAPEVINE_EXHAUSTED, kNoMemory.message};  // Short enough to need no allocation.
    } catch (const std::exception& error) {
        return {GRAPEVINE_FAILED, error.what()};
    }
}

// Layout: the batch, the items, their fields, then all strings.
grapevine_batch* pack(const std::vector<Item>& items) {
    std::size_t field_count = 0;
    std::size_t size = sizeof(grapevine_batch);
    for (const Item& item : items) {
        field_count += item.fields.size();
        size += sizeof(grapevine_item) + item.fields.size() * sizeof(grapevine_field) + text_bytes(item);
    }
    auto* batch = new (::operator new(size)) grapevine_batch{nullptr, size};
    auto* out = reinterpret_cast<grapevine_item*>(batch + 1);
    auto* field = reinterpret_cast<grapevine_field*>(out + items.size());
    TextArea texts(field + field_count);
    if (!items.empty()) batch->first = out;
    for (const Item& item : items) {
        *out = {.next = &item == &items.back() ? nullptr : out + 1,
                .tag = item.tag,
                .handle = item.handle,
                .kind = item.kind,
                .code = item.code,
                .flags = item.flags,
                .field_count = static_cast<std::uint32_t>(item.fields.size()),
                .fields = item.fields.empty() ? nullptr : field,
                .name = texts.add(item.name),
                .peer = texts.add(item.peer),
                .peer_name = texts.add(item.peer_name),
                .data = texts.add(item.data),
                .epoch = item.position.epoch,
                .offset = item.position.offset,
                .time_ms = item.time_ms};
        ++out;
        for (const auto& [name, value] : item.fields)
            *field++ = {texts.add(name).data, texts.add(value)};
    }
    return batch;
}

char* pack(std::string_view text) {
    auto* memory = static_cast<char*>(::operator new(text.size() + 1));
    TextArea(memory).add(text);
    return memory;
}

grapevine_error* pack(grapevine_code code, std::string_view message) noexcept {
    auto* error =
        static_cast<grapevine_error*>(::operator new(sizeof(grapevine_error) + message.size() + 1, std::nothrow));
    if (error == nullptr) return const_cast<grapevine_error*>(&kNoMemory);
    *error = {code, TextArea(error + 1).add(message).data};
    return error;
}

void release(const void* memory) {
    if (memory != &kNoMemory) ::operator delete(const_cast<void*>(memory));
}

Handle fresh_handle() {
    static std::atomic<Handle> last{0};
    return ++last;
}

}  // namespace grapevine::capi

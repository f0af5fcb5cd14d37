#include "platform/loop/loop_owner.hpp"

#include <string>
#include <string_view>

#include <pthread.h>

#include "base/assert.hpp"

namespace grapevine::io {

namespace {

// Returns a pointer that expires when the calling thread ends. The thread is the only owner; the shared_ptr exists for
// the weak_ptr. It is not thread_local, because mingw-w64 frees such storage before it runs the destructors.
std::weak_ptr<const bool> alive_of_this_thread() {
    using Alive = std::shared_ptr<const bool>;
    static const pthread_key_t key = [] {
        pthread_key_t made{};
        ::pthread_key_create(&made, [](void* alive) { delete static_cast<Alive*>(alive); });
        return made;
    }();
    if (::pthread_getspecific(key) == nullptr)
        ::pthread_setspecific(key, new Alive(std::make_shared<const bool>(true)));
    return *static_cast<Alive*>(::pthread_getspecific(key));
}

// Shortens "grapevine::Status grapevine::Node::send(std::string_view, ...)" to "Node::send".
std::string short_name(std::string_view function) {
    function = function.substr(0, function.find('('));
    function.remove_prefix(function.rfind(' ') + 1);
    constexpr std::string_view kSpace = "grapevine::";
    return std::string(function.starts_with(kSpace) ? function.substr(kSpace.size()) : function);
}

}  // namespace

void LoopOwner::begin_run() {
    const bool other = runs_.fetch_add(1) > 0 && thread_.load() != std::this_thread::get_id();
    GRAPEVINE_ASSERT(!other, "a loop is run by one thread at a time (grapevine/loop.hpp)");
    const std::lock_guard lock(mutex_);
    alive_ = alive_of_this_thread();
    thread_.store(std::this_thread::get_id());
}

void LoopOwner::end_run(After after) {
    if (runs_.fetch_sub(1) == 1 && after == After::free) thread_.store({});
}

bool LoopOwner::allows_this_thread() const {
    const auto owner = thread_.load();
    return owner == std::thread::id() || owner == std::this_thread::get_id() || has_ended();
}

bool LoopOwner::has_ended() const {
    const std::lock_guard lock(mutex_);
    return alive_.expired();
}

void LoopOwner::check(const std::source_location& where) const {
    if (allows_this_thread()) [[likely]]
        return;
    const std::string text = short_name(where.function_name()) +
                             " was called from a thread that does not run the loop; other threads use "
                             "Node::handle() or Loop::post() (grapevine/loop.hpp)";
    base::assertion_failed("the loop's thread", text.c_str(), where.file_name(), static_cast<int>(where.line()));
}

}  // namespace grapevine::io

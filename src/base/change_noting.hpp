#pragma once

// An owning pointer that notes each access which may change its object: any through a pointer that is not const. The
// owner can then keep a result until the next change, and no method can forget to say that it made one.

#include <memory>
#include <utility>

namespace grapevine::base {

template <typename T>
class ChangeNoting {
public:
    explicit ChangeNoting(std::unique_ptr<T> object) : object_(std::move(object)) {}

    T* operator->() {
        has_changed_ = true;
        return object_.get();
    }
    T* operator->() const { return object_.get(); }  // As unique_ptr: the object may fill a cache.
    // Whether there was such an access since the last call. True at first.
    bool take_change() const { return std::exchange(has_changed_, false); }

private:
    std::unique_ptr<T> object_;
    mutable bool has_changed_ = true;
};

}  // namespace grapevine::base

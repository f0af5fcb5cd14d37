#include "api/c/operation.hpp"

#include "platform/loop/runtime.hpp"

namespace grapevine::capi {

void Reporter::add(Item item) {
    if (gathered_.empty()) loop_.runtime().defer([this] { flush(); });
    gathered_.push_back(std::move(item));
}

Operation::~Operation() {
    if (is_finished_) return;
    finish({.code = GRAPEVINE_CLOSED,
            .flags = flag_if(GRAPEVINE_MAYBE_HANDLED, charge_.lane == Lane::messages),
            .data = "the node has stopped, or the handle was closed, before the operation ended"});
}

void Operation::finish(Item done) {
    if (std::exchange(is_finished_, true)) return;
    done.tag = tag_;
    done.charge = charge_;
    reporter_.add(std::move(done));
}

}  // namespace grapevine::capi

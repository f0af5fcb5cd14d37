#pragma once

// A scope guard that reverts the faults of a cluster.

#include "tools/chaos/cluster.hpp"

namespace grapevine::chaos {

class Revert {
public:
    explicit Revert(Cluster& cluster) : cluster_(cluster) {}
    Revert(const Revert&) = delete;
    Revert& operator=(const Revert&) = delete;
    ~Revert() {
        if (is_done_) return;
        try {
            (void)cluster_.revert();
        } catch (...) {  // NOLINT(*-empty-catch)
            // An exception is in flight already, and a dead process's faults end by themselves.
        }
    }
    base::Status now() {
        const auto status = cluster_.revert();
        is_done_ = status.has_value();
        return status;
    }

private:
    Cluster& cluster_;
    bool is_done_ = false;
};

}  // namespace grapevine::chaos

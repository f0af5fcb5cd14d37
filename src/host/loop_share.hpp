#pragma once

// The state that all nodes on one loop share: verified signed messages, the load of the process, and the thread for
// the disk. It exists while any of them does, and belongs to the loop's thread.

#include <memory>

#include "base/verification_memo.hpp"
#include "kernel/directory/signed_message_pool.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/load_sampler.hpp"

namespace grapevine::host {

class DiskWorker;

class LoopShare {
public:
    // style: allow shared_ptr, because the owners are the hosts of one loop.
    using Ref = std::shared_ptr<LoopShare>;
    static Ref of(io::Runtime& runtime);

    explicit LoopShare(base::TimePoint now);
    ~LoopShare();

    [[nodiscard]] directory::SignedMessagePool& signed_messages() { return signed_messages_; }
    [[nodiscard]] base::VerificationMemo& verified() { return verified_; }
    // The load of the process, divided by the number of its nodes. At most a second old.
    [[nodiscard]] io::ProcessLoad load_of_node(base::TimePoint now);
    [[nodiscard]] DiskWorker& disk(io::Runtime& runtime);

private:
    directory::SignedMessagePool signed_messages_;
    base::VerificationMemo verified_{256};  // Small, because summaries reach all nodes at about the same time.
    std::unique_ptr<DiskWorker> disk_;
    io::LoadSampler sampler_;
    io::ProcessLoad load_;
    base::TimePoint sample_after_ = base::TimePoint::min();
};

}  // namespace grapevine::host

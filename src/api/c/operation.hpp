#pragma once

// How the node's thread reports to the application.

#include <memory>
#include <vector>

#include "api/c/mailbox.hpp"

namespace grapevine::capi {

// Gathers the items of one turn, so that the application is woken once for all of them.
class Reporter {
public:
    Reporter(Loop& loop, Mailbox& mailbox) : loop_(loop), mailbox_(mailbox) {}

    void add(Item item);
    void flush() { mailbox_.put(gathered_); }
    [[nodiscard]] Mailbox& mailbox() const { return mailbox_; }

private:
    Loop& loop_;
    Mailbox& mailbox_;
    std::vector<Item> gathered_;
};

// An asynchronous call, which reports exactly one DONE item. If it is destroyed unfinished, as when the node stops, the
// item's code is GRAPEVINE_CLOSED.
class Operation {
public:
    Operation(Reporter& reporter, std::uint64_t tag, const Charge& charge)
        : reporter_(reporter), tag_(tag), charge_(charge) {}
    ~Operation();
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;

    void finish(Item done = {});
    void fail(const Failure& failure) { finish({.code = failure.code, .data = failure.message}); }
    [[nodiscard]] std::uint64_t tag() const { return tag_; }

private:
    Reporter& reporter_;
    std::uint64_t tag_;
    Charge charge_;
    bool is_finished_ = false;
};
// Owned by the command that began it, and by the callback that will finish it.
using OperationPtr = std::shared_ptr<Operation>;

}  // namespace grapevine::capi

#pragma once

// The node's queue of work (base/effect_queue.hpp). The effects of cores and services are queued as steps, so no
// component is re-entered. Each step keeps the span that caused it (tracer.hpp).

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/effect_queue.hpp"
#include "base/ids.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/node/contacts.hpp"
#include "kernel/node/gossip.hpp"
#include "kernel/node/node_types.hpp"
#include "kernel/node/tracer.hpp"
#include "net/paths/link_monitor.hpp"
#include "net/paths/seeds.hpp"

namespace grapevine::node {

// The effects of one swarm's seed dialler.
struct SeedWork {
    base::SwarmId swarm;
    paths::SeedEffects effects;
};
// `told_by` is the peer whose gossip or sync caused these effects.
struct DirectoryWork {
    directory::Effects effects;
    std::optional<base::EndpointId> told_by;
};
// The result of Overlay::introduce().
struct Introduced {
    base::EndpointId peer;
    std::string error;
};
// Some peer said at which address it sees this node.
struct AddressObserved {};
// A member that was cut off has answered a probe.
struct MemberFound {
    base::EndpointId id;
};

// A leaf has a reason to try this node as its parent.
struct JoinWanted {
    base::EndpointId id;
};

// The type-erased interface through which the kernel runs a service's queued effects. See Outputs.
class Lane {
public:
    [[nodiscard]] virtual bool has_effects() const = 0;
    virtual void close_step() = 0;
    virtual void run_step() = 0;

protected:
    ~Lane() = default;
};

class Work {
    using Queue = base::EffectQueue<Tracer::Cause, GossipEffects, paths::LinkEffects, SeedWork, DirectoryWork,
                                    Introduced, AddressObserved, MemberFound, ContactChanged, JoinWanted, Lane*>;
    Queue queue_;

public:
    GossipEffects& gossip = queue_.wanted<GossipEffects>();
    paths::LinkEffects& links = queue_.wanted<paths::LinkEffects>();
    directory::Effects directory;
    std::optional<base::EndpointId> told_by;  // The peer that caused the effects in `directory`.

    // `out` must outlive this object.
    explicit Work(Effects& out) : out_(out) {}
    Work(const Work&) = delete;
    Work& operator=(const Work&) = delete;

    // Emits an effect to the layers around the node, in call order.
    template <typename E>
    void tell(E&& effect) {
        out_.emplace_back(std::forward<E>(effect));
    }
    void add(Lane& lane) { lanes_.push_back(&lane); }

    // Allocates the id for an exchange that this node starts.
    [[nodiscard]] ExchangeId next_exchange() { return ExchangeId{last_exchange_ += 2}; }

    // Moves the collected effects into the queue.
    void post(const Tracer::Cause& cause) {
        queue_.post<GossipEffects>(cause);
        queue_.post<paths::LinkEffects>(cause);
        if (!directory.empty()) post(DirectoryWork{std::exchange(directory, {}), told_by}, cause);
        told_by.reset();
        for (Lane* lane : lanes_)
            if (lane->has_effects()) [[unlikely]] {
                lane->close_step();
                post(lane, cause);
            }
    }
    template <typename Step>
    void post(Step step, const Tracer::Cause& cause) {
        queue_.push(std::move(step), cause);
    }
    [[nodiscard]] bool empty() const { return queue_.empty(); }
    // Calls carry_out(step, cause) for the oldest step. The queue must not be empty.
    template <typename CarryOut>
    void run_first(CarryOut carry_out) {
        queue_.run_first(carry_out);
    }

private:
    Effects& out_;
    std::vector<Lane*> lanes_;
    std::uint64_t last_exchange_ = 0;
};

// A vector of effects that a service passes to one of its state machines as `out`. Whatever is appended is handed to
// `carry_out` in a later step. This object must live as long as the node runs.
template <typename Wanted>
class Outputs final : private Lane {
public:
    Outputs(Work& work, std::function<void(Wanted&)> carry_out) : Outputs(std::move(carry_out)) { join(work); }
    // For an owner whose Work does not exist yet. It must call join().
    explicit Outputs(std::function<void(Wanted&)> carry_out) : carry_out_(std::move(carry_out)) {}
    void join(Work& work) { work.add(*this); }
    Outputs(const Outputs&) = delete;
    Outputs& operator=(const Outputs&) = delete;
    ~Outputs() = default;

    operator Wanted&() { return wanted_; }  // NOLINT(*-explicit-*)
    Wanted* operator->() { return &wanted_; }

private:
    static constexpr std::size_t kKeptMax = 8;  // The largest vector capacity kept for reuse.

    [[nodiscard]] bool has_effects() const override { return !wanted_.empty(); }
    void close_step() override { steps_.push_back(std::exchange(wanted_, std::exchange(spare_, {}))); }
    void run_step() override {
        Wanted step = std::move(steps_.front());
        steps_.pop_front();
        carry_out_(step);
        step.clear();
        if (step.capacity() <= kKeptMax) spare_ = std::move(step);
    }

    std::function<void(Wanted&)> carry_out_;
    Wanted wanted_, spare_;
    std::deque<Wanted> steps_;
};

}  // namespace grapevine::node

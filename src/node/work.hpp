#pragma once

// What is still to be done of an input (base/effect_queue.hpp). With each step the queue keeps the span that it belongs
// to (tracer.hpp).

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "admission/admission_types.hpp"
#include "base/bytes.hpp"
#include "base/effect_queue.hpp"
#include "base/ids.hpp"
#include "delivery/delivery_types.hpp"
#include "delivery/publication_types.hpp"
#include "directory/directory_types.hpp"
#include "fabric/fabric_types.hpp"
#include "fabric/question.hpp"
#include "node/gossip.hpp"
#include "node/mesh_watches.hpp"
#include "node/node_types.hpp"
#include "node/tracer.hpp"
#include "paths/link_monitor.hpp"
#include "paths/seeds.hpp"

namespace grapevine::node {

// Of the seeds of one topic.
struct SeedWork {
    base::TopicId topic;
    paths::SeedEffects effects;
};
// `told_by`: whose words brought it about, a neighbour's or those of the other side of an exchange.
struct DirectoryWork {
    directory::Effects effects;
    std::optional<base::EndpointId> told_by;
};
// The peer said hello in its present life, or why not (mesh_admission.hpp, rule 3).
struct Introduced {
    base::EndpointId peer;
    std::string error;
};
// A peer's list of revocations, unexamined.
struct ListCame {
    base::EndpointId peer;
    base::Bytes envelope;
};

// Some peer said at which address it sees this node.
struct AddressObserved {};
// A member that was cut off has answered a probe.
struct MemberFound {
    base::EndpointId id;
};

class Work {
    using Queue = base::EffectQueue<Tracer::Cause, GossipEffects, paths::LinkEffects, SeedWork, DirectoryWork,
                                    admission::Effects, fabric::Effects, fabric::ResolverEffects,
                                    delivery::OutboxEffects, delivery::InboxEffects, delivery::PublicationEffects,
                                    WatchEffects, Introduced, ListCame, AddressObserved, MemberFound>;
    Queue queue_;

public:
    GossipEffects& gossip = queue_.wanted<GossipEffects>();
    paths::LinkEffects& links = queue_.wanted<paths::LinkEffects>();
    directory::Effects directory;
    std::optional<base::EndpointId> told_by;  // Of these.
    admission::Effects& admission = queue_.wanted<admission::Effects>();
    fabric::Effects& fabric = queue_.wanted<fabric::Effects>();
    fabric::ResolverEffects& resolver = queue_.wanted<fabric::ResolverEffects>();
    delivery::OutboxEffects& outbox = queue_.wanted<delivery::OutboxEffects>();
    delivery::InboxEffects& inbox = queue_.wanted<delivery::InboxEffects>();
    delivery::PublicationEffects& publications = queue_.wanted<delivery::PublicationEffects>();
    WatchEffects& watches = queue_.wanted<WatchEffects>();

    Work() = default;
    Work(const Work&) = delete;
    Work& operator=(const Work&) = delete;

    // For the layers around the node; in the order of the calls.
    template <typename E>
    void tell(E&& effect) {
        out_->emplace_back(std::forward<E>(effect));
    }
    [[nodiscard]] Effects& out() { return *out_; }
    // Where that goes, for one input.
    void set_out(Effects& out) { out_ = &out; }

    // Of this node's own exchanges.
    [[nodiscard]] ExchangeId next_exchange() { return ExchangeId{last_exchange_ += 2}; }

    // Takes what the vectors hold into the queue.
    void post(const Tracer::Cause& cause) {
        queue_.post<GossipEffects>(cause);
        queue_.post<paths::LinkEffects>(cause);
        if (!directory.empty()) post(DirectoryWork{std::exchange(directory, {}), told_by}, cause);
        told_by.reset();
        queue_.post<admission::Effects>(cause);
        queue_.post<fabric::Effects>(cause);
        queue_.post<fabric::ResolverEffects>(cause);
        queue_.post<delivery::OutboxEffects>(cause);
        queue_.post<delivery::InboxEffects>(cause);
        queue_.post<delivery::PublicationEffects>(cause);
        queue_.post<WatchEffects>(cause);
    }
    template <typename Step>
    void post(Step step, const Tracer::Cause& cause) {
        queue_.push(std::move(step), cause);
    }
    [[nodiscard]] bool empty() const { return queue_.empty(); }
    // carry_out(step, cause), for the oldest step. Not of an empty queue.
    template <typename CarryOut>
    void run_first(CarryOut carry_out) {
        queue_.run_first(carry_out);
    }

private:
    Effects* out_ = nullptr;
    std::uint64_t last_exchange_ = 0;
};

}  // namespace grapevine::node

#pragma once

// The faults that clients of the control socket have injected into this node. Each is a lease that ends with
// `end(holder)`, which is also called when the client disconnects. So a command that dies leaves no fault behind.
//
// Faults add up: each datagram passes all rules, clock skews are summed, and of on-or-off faults the stronger wins. At
// most kFaultsMax are active; further ones are refused.

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/faults/fault_spec.hpp"
#include "host/host.hpp"
#include "platform/files/full_disk.hpp"

namespace grapevine::host {

struct ActiveFault {
    PacketFaults::Id id = 0;  // Numbered from 1 on each node.
    std::uint64_t holder = 0;
    FaultSpec spec;
    base::TimePoint since;
};

class NodeFaults {
public:
    static constexpr std::size_t kFaultsMax = 32;

    // `host` outlives this.
    explicit NodeFaults(Host& host) : host_(host) {}
    // Ends all faults.
    ~NodeFaults();
    NodeFaults(const NodeFaults&) = delete;
    NodeFaults& operator=(const NodeFaults&) = delete;

    // Applies the whole spec or none of it. Errors: exhausted; invalid (a relay fault, but the node serves no relay);
    // failure to get a port or to set the file size limit.
    base::Result<ActiveFault> begin(std::uint64_t holder, FaultSpec spec);
    // Ends the holder's faults and returns them.
    std::vector<ActiveFault> end(std::uint64_t holder);
    [[nodiscard]] std::vector<ActiveFault> active() const;
    [[nodiscard]] std::size_t size() const { return faults_.size(); }

private:
    struct Entry {
        ActiveFault fault;
        std::vector<io::FullDisk> disk;  // Has one element if this fault fills the disk.
    };
    void undo(const ActiveFault& fault);
    void apply_relay_fault();
    void tell_health();

    Host& host_;
    std::map<PacketFaults::Id, Entry> faults_;
    PacketFaults::Id last_id_ = 0;
};

}  // namespace grapevine::host

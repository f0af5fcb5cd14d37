#pragma once

// The operations of forwarding.

#include <vector>
#include "services/common/operation.hpp"
#include "services/forward/forwarder.hpp"

namespace grapevine::services::forward {

std::vector<Operation> forward_operations();

// Implemented by the host: takes a connection away from the control socket.
class ClientSockets {
public:
    virtual SocketPtr detach(std::uint64_t client) = 0;

protected:
    ~ClientSockets() = default;
};

// The line that answers `dial` once its stream is open.
std::string encode_dialled(const NodeView& view, const ForwardedRow& row);

}  // namespace grapevine::services::forward

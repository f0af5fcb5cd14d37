#pragma once

// Accounts for the bytes that a node buffers for a peer: partial frames, and answers that the peer has not read. Each
// part of a stack adds its share, and stack_strangers.cpp keeps the sum within base::strangers::kHeldBytesMax.

#include <cstddef>
#include <map>

#include "net/quic/quic_types.hpp"

namespace grapevine::transport {

using HeldBytes = std::map<quic::ConnectionRef, std::size_t>;

}  // namespace grapevine::transport

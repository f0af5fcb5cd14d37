#pragma once

// Bytes that a node holds for a peer: half frames, and what the peer has asked for and not read. Each part of a stack
// adds what it holds, and stack_strangers.cpp keeps the sum within base::strangers::kHeldBytesMax.

#include <cstddef>
#include <map>

#include "quic/quic_types.hpp"

namespace grapevine::transport {

using HeldBytes = std::map<quic::ConnectionRef, std::size_t>;

}  // namespace grapevine::transport

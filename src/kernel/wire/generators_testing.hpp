#pragma once

// Random values of the wire's types for property tests, from one RapidCheck integer each, by the project's own Rng.

#include <algorithm>
#include <string>
#include <vector>

#include "base/rng.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/wire/addr_testing.hpp"

namespace grapevine::wire::testing {

base::TraceContext any_context(base::Rng& rng);
std::optional<AnswerTimes> any_times(base::Rng& rng);
SwarmMessage any_swarm_message(base::Rng& rng);
std::string any_name(base::Rng& rng);
Claim any_claim(base::Rng& rng);
MeshFrame any_mesh_frame(base::Rng& rng);

}  // namespace grapevine::wire::testing

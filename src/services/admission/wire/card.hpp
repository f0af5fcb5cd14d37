#pragma once

// A *card* is what another mesh needs to peer with this one: "MESH:AUTHORITY", then ":TICKET" for each gateway.

#include <string>
#include <string_view>
#include "services/admission/wire/mesh_record.hpp"

namespace grapevine::wire {

std::string card_text(const Peering& peering);
base::Result<Peering> parse_card(std::string_view text);

}  // namespace grapevine::wire

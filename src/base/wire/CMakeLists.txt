grapevine_layer(base_wire DEPENDS base LABELS golden)

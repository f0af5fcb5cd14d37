grapevine_layer(net_wire DEPENDS base_wire LABELS golden)

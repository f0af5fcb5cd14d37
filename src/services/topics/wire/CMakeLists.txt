grapevine_layer(topics_wire DEPENDS delivery_wire fabric_wire HELPERS kernel_wire LABELS golden)

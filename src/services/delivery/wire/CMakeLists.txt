grapevine_layer(delivery_wire DEPENDS kernel_wire HELPERS kernel_wire LABELS golden)

grapevine_layer(admission_wire DEPENDS kernel_wire HELPERS kernel_wire LABELS golden)

grapevine_layer(membership DEPENDS kernel_wire telemetry)

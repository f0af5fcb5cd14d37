grapevine_layer(broadcast DEPENDS kernel_wire telemetry)

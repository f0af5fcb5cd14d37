grapevine_layer(directory DEPENDS kernel_wire telemetry)

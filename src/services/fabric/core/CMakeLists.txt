grapevine_layer(fabric DEPENDS fabric_wire telemetry)

grapevine_layer(delivery DEPENDS delivery_wire telemetry)

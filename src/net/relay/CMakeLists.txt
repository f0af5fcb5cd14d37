grapevine_layer(relay DEPENDS net_wire telemetry)

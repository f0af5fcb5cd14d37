grapevine_layer(paths DEPENDS net_wire telemetry)

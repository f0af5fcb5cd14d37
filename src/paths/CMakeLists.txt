grapevine_layer(paths DEPENDS base wire telemetry)

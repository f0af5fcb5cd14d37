grapevine_layer(node DEPENDS base wire telemetry membership broadcast directory admission paths)

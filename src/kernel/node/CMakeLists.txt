grapevine_layer(node DEPENDS kernel_wire telemetry membership broadcast directory paths)

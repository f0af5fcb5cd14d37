grapevine_layer(stack DEPENDS transport ${GRAPEVINE_SERVICES} HELPERS kernel_wire SHARDS 2 TIMEOUT 600)

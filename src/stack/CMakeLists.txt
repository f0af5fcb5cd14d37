grapevine_layer(stack DEPENDS transport ${GRAPEVINE_SERVICES} SHARDS 2)

grapevine_layer(stack DEPENDS node quic SHARDS 2)

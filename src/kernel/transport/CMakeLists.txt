grapevine_layer(transport DEPENDS node quic)

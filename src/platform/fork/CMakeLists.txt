grapevine_layer(fork DEPENDS base)

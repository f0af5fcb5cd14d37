grapevine_layer(quic DEPENDS base telemetry EXTERNAL ngtcp2)

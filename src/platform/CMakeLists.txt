grapevine_layer(platform DEPENDS quic paths EXTERNAL asio cares json)

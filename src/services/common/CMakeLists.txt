grapevine_layer(services_common DEPENDS node fabric delivery topics_wire)

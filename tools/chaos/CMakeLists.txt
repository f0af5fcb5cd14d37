grapevine_layer(chaos DEPENDS base EXTERNAL json)

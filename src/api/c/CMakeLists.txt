grapevine_layer(capi DEPENDS api)

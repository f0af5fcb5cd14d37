grapevine_layer(capi DEPENDS grapevine)

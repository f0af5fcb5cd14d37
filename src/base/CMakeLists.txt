grapevine_layer(base EXTERNAL json sodium)

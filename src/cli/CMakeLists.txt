grapevine_layer(cli DEPENDS base EXTERNAL cli11 json toml)
grapevine_stamp_version(grapevine_cli)

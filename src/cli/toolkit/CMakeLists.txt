grapevine_layer(toolkit DEPENDS base EXTERNAL cli11 json toml)
grapevine_stamp_version(grapevine_toolkit)

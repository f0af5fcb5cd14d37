grapevine_layer(toolkit DEPENDS platform EXTERNAL cli11 json toml)
grapevine_stamp_version(grapevine_toolkit)

grapevine_layer(paths DEPENDS base wire telemetry)
grapevine_prefer_small(grapevine_paths link_monitor.cpp)

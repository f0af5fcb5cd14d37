grapevine_layer(wire DEPENDS base LABELS golden)
# These codecs call their tags, rules and checks as their siblings do, so they are compiled alone.
set_source_files_properties(mesh.cpp summary.cpp watch.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

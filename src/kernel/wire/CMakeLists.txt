grapevine_layer(kernel_wire DEPENDS net_wire LABELS golden)
# Its private names clash with those of the other codecs.
set_source_files_properties(mesh.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

grapevine_layer(fabric_wire DEPENDS admission_wire HELPERS kernel_wire LABELS golden)
# Its private names clash with those of watch.cpp.
set_source_files_properties(summary.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

grapevine_layer(grapevine DEPENDS io EXTERNAL cli11 json toml)

# Only the classes of the public headers, which this folder implements, are visible in the shared library.
get_target_property(kind grapevine_grapevine TYPE)
if(kind STREQUAL "STATIC_LIBRARY")
    set_target_properties(grapevine_grapevine PROPERTIES CXX_VISIBILITY_PRESET default)
    grapevine_stamp_version(grapevine_grapevine)
endif()

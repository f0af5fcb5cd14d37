grapevine_layer(api DEPENDS host toolkit EXTERNAL json)

# Only the classes of the public headers, which this folder implements, are visible in the shared library.
get_target_property(kind grapevine_api TYPE)
if(kind STREQUAL "STATIC_LIBRARY")
    set_target_properties(grapevine_api PROPERTIES CXX_VISIBILITY_PRESET default)
endif()

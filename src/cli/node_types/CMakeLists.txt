# Each source is a program on the public library. No Debian package has them, because names like /usr/bin/registry are
# not ours to take.
grapevine_check_edges(node_types api "")
grapevine_library(grapevine_node_types "" grapevine_api)
grapevine_sources("${CMAKE_CURRENT_SOURCE_DIR}")
foreach(source IN LISTS SOURCES)
    cmake_path(GET source STEM type)
    grapevine_program(${type} "${source}" node_types LINK grapevine_node_types)
endforeach()

cmake_minimum_required(VERSION 3.25)

# Both compilers get the same debug flags in every build folder, so that ccache shares its results between them.
# -O1 keeps the tests that start real processes fast and the stack traces readable. -g1 has functions and lines, but no
# variables: with them a build folder takes four times the disk, and a good part longer to compile and to link.
set(CMAKE_CXX_FLAGS_DEBUG "-O1 -g1" CACHE STRING "Flags of Debug builds")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1 -DNDEBUG" CACHE STRING "Flags of Release builds")

project(grapevine VERSION 0.2.0 DESCRIPTION "A self-organizing peer-to-peer mesh on iroh's wire" LANGUAGES CXX)

list(APPEND CMAKE_MODULE_PATH "${CMAKE_CURRENT_SOURCE_DIR}/cmake")
include(GNUInstallDirs)
include(Options)
include(Compiler)
include(ThirdParty)
include(Layers)
include(Programs)
include(Completion)

enable_testing()
add_custom_target(layers)
add_custom_target(programs)
add_custom_target(tests)
add_custom_target(unit_tests)
add_custom_target(fuzzers)
add_custom_target(wire_fuzzers) # Those of the wire formats, which need little of the tree.
include(Benches)

foreach(layer IN LISTS GRAPEVINE_LAYERS)
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${GRAPEVINE_DIR_${layer}}/CMakeLists.txt")
        add_subdirectory("${GRAPEVINE_DIR_${layer}}")
    endif()
endforeach()
add_subdirectory(tests)
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
    add_subdirectory(bench)
    add_subdirectory(interop)
endif()

include(Library)
include(Pages)
include(StyleTests)

# The installable library: every layer up to src/api/c in one shared object that shows only the public headers'
# classes, with a CMake package, a pkg-config file and the headers.
include(CMakePackageConfigHelpers)

set(library_objects "")
set(library_external "")
set(library_layers ${GRAPEVINE_ALLOWED_capi} capi)
foreach(layer IN LISTS library_layers)
    get_target_property(kind grapevine_${layer} TYPE)
    if(kind STREQUAL "STATIC_LIBRARY")
        list(APPEND library_objects $<TARGET_OBJECTS:grapevine_${layer}>)
    endif()
    foreach(external IN LISTS GRAPEVINE_EXTERNAL_${layer})
        list(APPEND library_external grapevine_external_${external})
    endforeach()
endforeach()
list(REMOVE_DUPLICATES library_external)
foreach(external IN LISTS library_external)
    if(NOT TARGET ${external})
        message(FATAL_ERROR "the library needs '${external}', which this configuration does not have")
    endif()
endforeach()

# Nothing to link while no layer has sources.
if(NOT library_objects OR GRAPEVINE_FUZZ)
    return()
endif()

# For the wheel, and for Windows: only the C interface, with the C++ runtime inside.
set(c_map "${PROJECT_SOURCE_DIR}/packaging/grapevine-c.map")
add_library(grapevine_c SHARED EXCLUDE_FROM_ALL ${library_objects})
set_target_properties(grapevine_c PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(grapevine_c PRIVATE grapevine_flags ${library_external})
file(STRINGS "${c_map}" c_functions REGEX "^ +grapevine_[a-z_]+;")
list(TRANSFORM c_functions REPLACE "^ +([a-z_]+).*" "\\1")
list(REMOVE_ITEM c_functions "")
if(WIN32)
    list(JOIN c_functions "\n" exported)
    file(CONFIGURE OUTPUT grapevine_c.def CONTENT "EXPORTS\n${exported}\n")
    target_sources(grapevine_c PRIVATE "${PROJECT_BINARY_DIR}/grapevine_c.def")
    target_link_libraries(grapevine_c PRIVATE grapevine_utf8_paths)
    set_target_properties(grapevine_c PROPERTIES PREFIX "")
elseif(APPLE)
    list(TRANSFORM c_functions PREPEND "-Wl,-exported_symbol,_" OUTPUT_VARIABLE exported)
    target_link_options(grapevine_c PRIVATE ${exported})
else()
    target_link_options(grapevine_c PRIVATE -Wl,-z,nodelete "-Wl,--version-script=${c_map}"
        $<$<CXX_COMPILER_ID:GNU>:-static-libstdc++>)
endif()

install(DIRECTORY scenarios DESTINATION "${CMAKE_INSTALL_DATADIR}/grapevine" COMPONENT tools
    FILES_MATCHING PATTERN "*.toml")
install(FILES LICENSE DESTINATION "${CMAKE_INSTALL_DOCDIR}" RENAME copyright COMPONENT programs)
install(FILES CHANGELOG.md SECURITY.md DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT programs)
install(DIRECTORY docs/ DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT programs
    FILES_MATCHING PATTERN "*.md" PATTERN design EXCLUDE PATTERN img EXCLUDE)
if(CMAKE_SYSTEM_NAME STREQUAL "Linux")
    install(DIRECTORY tests/nat_lab DESTINATION "${CMAKE_INSTALL_DATADIR}/grapevine" COMPONENT tools
        FILES_MATCHING PATTERN "*.py")
    include(Units)
endif()

# The library for C++ needs the application's C++ runtime, and a linker that takes version scripts.
if(GRAPEVINE_TARGET OR NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")
    return()
endif()

add_library(grapevine SHARED ${library_objects})
add_library(grapevine::grapevine ALIAS grapevine)
# Before 1.0 each minor release may change the binary interface, and so has a name of its own (docs/upgrading.md).
set_target_properties(grapevine PROPERTIES VERSION ${PROJECT_VERSION}
    SOVERSION "${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}" LINKER_LANGUAGE CXX)
target_link_libraries(grapevine PRIVATE grapevine_flags ${library_external})
grapevine_use_private_libraries(grapevine)
# The public headers' Result is made of tl::expected.
find_package(tl-expected REQUIRED)
target_link_libraries(grapevine PUBLIC tl::expected)
target_compile_features(grapevine INTERFACE cxx_std_20)
target_include_directories(grapevine INTERFACE
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
# The libraries compiled in, Boost.Asio and others, stay private: an application may bring its own version of them.
set(maps "${PROJECT_SOURCE_DIR}/packaging/grapevine.map" "${PROJECT_SOURCE_DIR}/packaging/grapevine-c.map")
list(TRANSFORM maps PREPEND "-Wl,--version-script=" OUTPUT_VARIABLE map_options)
target_link_options(grapevine PRIVATE -Wl,--exclude-libs,ALL ${map_options})
set_target_properties(grapevine PROPERTIES LINK_DEPENDS "${maps}")
if(NOT GRAPEVINE_SANITIZE)
    target_link_options(grapevine PRIVATE -Wl,--no-undefined)
endif()
# Its threads and its handlers of fork() and exit() must not outlive its code.
target_link_options(grapevine PRIVATE -Wl,-z,nodelete)

set(package_folder "${CMAKE_INSTALL_LIBDIR}/cmake/grapevine")
configure_package_config_file(packaging/grapevine-config.cmake.in "${PROJECT_BINARY_DIR}/grapevine-config.cmake"
    INSTALL_DESTINATION "${package_folder}")
write_basic_package_version_file("${PROJECT_BINARY_DIR}/grapevine-config-version.cmake"
    COMPATIBILITY SameMajorVersion)
file(RELATIVE_PATH GRAPEVINE_PREFIX_FROM_PC "${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig" "${CMAKE_INSTALL_PREFIX}")
configure_file(packaging/grapevine.pc.in "${PROJECT_BINARY_DIR}/grapevine.pc" @ONLY)

install(TARGETS grapevine EXPORT grapevine-targets COMPONENT library
    LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}")
install(EXPORT grapevine-targets NAMESPACE grapevine:: DESTINATION "${package_folder}" COMPONENT library)
install(FILES "${PROJECT_BINARY_DIR}/grapevine-config.cmake" "${PROJECT_BINARY_DIR}/grapevine-config-version.cmake"
    DESTINATION "${package_folder}" COMPONENT library)
install(FILES "${PROJECT_BINARY_DIR}/grapevine.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig" COMPONENT library)
install(DIRECTORY include/grapevine DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT library
    FILES_MATCHING PATTERN "*.hpp")
install(FILES include/grapevine.h DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT library)

include(Packaging)

# The test of all this: install into a stage, then build and run the example against it, as a stranger would.
file(GLOB example_sources CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/examples/out-of-tree/*.cpp")
if(GRAPEVINE_TESTS AND example_sources AND NOT GRAPEVINE_SANITIZE)
    foreach(method IN ITEMS cmake pkgconfig)
        add_test(NAME install_${method} COMMAND ${CMAKE_COMMAND}
            -DMETHOD=${method} "-DBUILD=${PROJECT_BINARY_DIR}" "-DSOURCE=${PROJECT_SOURCE_DIR}"
            "-DCOMPILER=${CMAKE_CXX_COMPILER}" "-DLIBDIR=${CMAKE_INSTALL_LIBDIR}"
            -P "${PROJECT_SOURCE_DIR}/cmake/InstallTest.cmake")
        set_tests_properties(install_${method} PROPERTIES LABELS install TIMEOUT 300 RESOURCE_LOCK stage)
    endforeach()
endif()

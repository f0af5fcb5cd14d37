# The layers, their folders, and which may depend on which. Two checks read this table: the link gate (a layer's test
# links only the layer and its declared dependencies) and the include check of scripts/style_check.py.

# grapevine_place(<name> <folder> [ABOVE <layer>...] [EXTERNAL <library of ThirdParty.cmake>...])
# A layer may use those that it is above, and all that they may use. A file belongs to the innermost such folder.
macro(grapevine_place name folder)
    cmake_parse_arguments(PLACE "" "" "ABOVE;EXTERNAL" ${ARGN})
    list(APPEND GRAPEVINE_LAYERS ${name})
    set(GRAPEVINE_DIR_${name} ${folder})
    set(GRAPEVINE_EXTERNAL_${name} ${PLACE_EXTERNAL})
    foreach(below IN LISTS PLACE_ABOVE)
        list(APPEND GRAPEVINE_ALLOWED_${name} ${GRAPEVINE_ALLOWED_${below}} ${below})
        list(REMOVE_DUPLICATES GRAPEVINE_ALLOWED_${name})
    endforeach()
endmacro()

grapevine_place(base src/base EXTERNAL json sodium)
grapevine_place(base_wire src/base/wire ABOVE base)

grapevine_place(telemetry src/telemetry ABOVE base)
grapevine_place(otlp src/telemetry/otlp ABOVE telemetry EXTERNAL protozero)

grapevine_place(net_wire src/net/wire ABOVE base_wire)
grapevine_place(quic src/net/quic ABOVE telemetry EXTERNAL ngtcp2)
grapevine_place(paths src/net/paths ABOVE net_wire telemetry)
grapevine_place(relay src/net/relay ABOVE net_wire telemetry)

grapevine_place(kernel_wire src/kernel/wire ABOVE net_wire)
grapevine_place(membership src/kernel/membership ABOVE kernel_wire telemetry)
grapevine_place(broadcast src/kernel/broadcast ABOVE kernel_wire telemetry)
grapevine_place(directory src/kernel/directory ABOVE kernel_wire telemetry)
grapevine_place(node src/kernel/node ABOVE membership broadcast directory paths)
grapevine_place(transport src/kernel/transport ABOVE node quic)

# Every service may use these formats and cores, and the interfaces of services/common.
grapevine_place(admission_wire src/services/admission/wire ABOVE kernel_wire)
grapevine_place(delivery_wire src/services/delivery/wire ABOVE kernel_wire)
grapevine_place(fabric_wire src/services/fabric/wire ABOVE admission_wire)
grapevine_place(topics_wire src/services/topics/wire ABOVE delivery_wire fabric_wire)
grapevine_place(admission src/services/admission/core ABOVE admission_wire telemetry)
grapevine_place(delivery src/services/delivery/core ABOVE delivery_wire telemetry)
grapevine_place(fabric src/services/fabric/core ABOVE fabric_wire telemetry)
grapevine_place(services_common src/services/common ABOVE transport admission delivery fabric topics_wire)

# Each other folder of src/services is the layer services_NAME, and needs no line here.
if(NOT CMAKE_SCRIPT_MODE_FILE)
    set(GRAPEVINE_GLOB_AGAIN CONFIGURE_DEPENDS)
endif()
file(GLOB GRAPEVINE_SERVICES RELATIVE "${CMAKE_CURRENT_LIST_DIR}/../src/services" ${GRAPEVINE_GLOB_AGAIN}
    "${CMAKE_CURRENT_LIST_DIR}/../src/services/*/CMakeLists.txt")
list(TRANSFORM GRAPEVINE_SERVICES REPLACE "/CMakeLists.txt" "")
list(REMOVE_ITEM GRAPEVINE_SERVICES common)
foreach(service IN LISTS GRAPEVINE_SERVICES)
    grapevine_place(services_${service} src/services/${service} ABOVE services_common)
endforeach()
list(TRANSFORM GRAPEVINE_SERVICES PREPEND services_)
list(APPEND GRAPEVINE_ALLOWED_services_forward services_delivery)  # It uses delivery as an application does.
list(APPEND GRAPEVINE_ALLOWED_services_management services_delivery services_forward)  # It uses their tunnels.

grapevine_place(platform src/platform ABOVE quic paths EXTERNAL asio cares json system)
grapevine_place(fork src/platform/fork ABOVE base)

grapevine_place(stack src/host/stack ABOVE services_common ${GRAPEVINE_SERVICES})
grapevine_place(host src/host ABOVE stack platform otlp relay EXTERNAL asio beast gnutls json toml zlib)

# The toolkit is below the library, whose node_main() parses a command line.
grapevine_place(toolkit src/api/toolkit ABOVE platform EXTERNAL cli11 json toml)
grapevine_place(api src/api/cpp ABOVE host toolkit EXTERNAL json)
grapevine_place(capi src/api/c ABOVE api)
grapevine_place(node_types src/cli/node_types ABOVE api)
grapevine_place(cli src/cli ABOVE node_types EXTERNAL json)

grapevine_place(chaos tools/chaos ABOVE base EXTERNAL json)
grapevine_place(sim tools/sim ABOVE stack relay chaos fork EXTERNAL toml)
grapevine_place(supervisor_requests tools/supervisor/requests ABOVE services_common chaos)
grapevine_place(console tools/console ABOVE host supervisor_requests EXTERNAL json sqlite)
grapevine_place(tools tools ABOVE cli sim console EXTERNAL json)

# Every test starts in the root of the sources and finds the programs through this environment.
set(GRAPEVINE_TEST_ENVIRONMENT
    "GRAPEVINE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" "GRAPEVINE_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
if(GRAPEVINE_SANITIZE)
    list(APPEND GRAPEVINE_TEST_ENVIRONMENT GRAPEVINE_TEST_SLOWNESS=4)
endif()

# grapevine_layer(<name> [DEPENDS <layer>...] [EXTERNAL <library>...] [HELPERS <layer>...] [LABELS <label>...]
#                 [SHARDS n] [TIMEOUT seconds] [LONG <test>...])
# HELPERS are the layers whose *_testing.cpp its tests use too.
# Makes from the folder's sources, by the end of their names:
#   *_test.cpp                 the program <name>_test, which links this layer and nothing above it
#   *_testing.cpp              the library grapevine_<name>_testing, for the tests, fuzzers and benchmarks of the layer
#   *_fuzz.cpp                 one fuzz target each
#   *_bench.cpp                one benchmark program each
#   *_posix.cpp, *_linux.cpp, *_windows.cpp   only on such a system; also before _test and the other endings
#   main.cpp                   nothing; the folder makes a program of it
#   all others                 the static library grapevine_<name>
function(grapevine_layer name)
    cmake_parse_arguments(ARG "" "SHARDS;TIMEOUT" "DEPENDS;EXTERNAL;HELPERS;LABELS;LONG" ${ARGN})
    grapevine_check_edges(${name} "${ARG_DEPENDS}" "${ARG_EXTERNAL}")
    grapevine_sources("${CMAKE_CURRENT_SOURCE_DIR}")
    list(REMOVE_ITEM SOURCES "${CMAKE_CURRENT_SOURCE_DIR}/main.cpp")
    list(TRANSFORM ARG_DEPENDS PREPEND grapevine_ OUTPUT_VARIABLE depends)
    list(TRANSFORM ARG_EXTERNAL PREPEND grapevine_external_ OUTPUT_VARIABLE external)
    grapevine_library(grapevine_${name} "${SOURCES}" ${depends} ${external})
    add_dependencies(layers grapevine_${name})
    list(TRANSFORM ARG_HELPERS REPLACE ".+" "grapevine_\\0_testing")
    grapevine_library(grapevine_${name}_testing "${TESTING}" grapevine_${name} ${ARG_HELPERS})
    set_target_properties(grapevine_${name}_testing PROPERTIES EXCLUDE_FROM_ALL ON)
    grapevine_test(${name} "${TESTS}" LABELS unit ${ARG_LABELS} SHARDS "${ARG_SHARDS}" TIMEOUT "${ARG_TIMEOUT}"
        LONG ${ARG_LONG} LINK grapevine_${name}_testing)
    grapevine_fuzzers(${name} "${FUZZERS}" grapevine_${name}_testing)
    grapevine_benches(${name} "${BENCHES}" grapevine_${name}_testing)
endfunction()

function(grapevine_check_edges name depends external)
    foreach(dependency IN LISTS depends)
        if(NOT dependency IN_LIST GRAPEVINE_ALLOWED_${name})
            message(FATAL_ERROR "layer '${name}' must not depend on '${dependency}': no such edge in cmake/Layers.cmake")
        endif()
    endforeach()
    foreach(library IN LISTS external)
        if(NOT library IN_LIST GRAPEVINE_EXTERNAL_${name})
            message(FATAL_ERROR "layer '${name}' must not use library '${library}': not in cmake/Layers.cmake")
        endif()
    endforeach()
endfunction()

# Sorts a folder's sources, without those of the layers inside it, into SOURCES, TESTS, TESTING, FUZZERS and BENCHES of the caller.
function(grapevine_sources folder)
    file(GLOB_RECURSE all CONFIGURE_DEPENDS "${folder}/*.cpp")
    list(FILTER all EXCLUDE REGEX "_(${GRAPEVINE_OTHER_SYSTEMS})(_test|_testing|_fuzz|_bench)?\\.cpp$")
    foreach(layer IN LISTS GRAPEVINE_LAYERS)
        set(inner "${PROJECT_SOURCE_DIR}/${GRAPEVINE_DIR_${layer}}")
        cmake_path(IS_PREFIX folder "${inner}" is_inside)
        if(is_inside AND NOT inner STREQUAL folder)
            file(GLOB_RECURSE others "${inner}/*.cpp")
            list(REMOVE_ITEM all ${others})
        endif()
    endforeach()
    foreach(kind IN ITEMS TESTS:_test TESTING:_testing FUZZERS:_fuzz BENCHES:_bench)
        string(REGEX MATCH "^([A-Z]+):(.*)$" _ "${kind}")
        set(found "${all}")
        list(FILTER found INCLUDE REGEX "${CMAKE_MATCH_2}\\.cpp$")
        set(${CMAKE_MATCH_1} "${found}" PARENT_SCOPE)
    endforeach()
    list(FILTER all EXCLUDE REGEX "_(test|testing|fuzz|bench)\\.cpp$")
    set(SOURCES "${all}" PARENT_SCOPE)
endfunction()

# A static library, or an interface while the folder has no sources yet.
function(grapevine_library target sources)
    if(sources)
        add_library(${target} STATIC ${sources})
        set(scope PUBLIC)
        target_link_libraries(${target} PRIVATE grapevine_flags)
        grapevine_compile_in_groups(${target} ${GRAPEVINE_UNITY_GROUP})
    else()
        add_library(${target} INTERFACE)
        set(scope INTERFACE)
    endif()
    target_include_directories(${target} ${scope}
        "${PROJECT_SOURCE_DIR}/src" "${PROJECT_SOURCE_DIR}/include" "${PROJECT_SOURCE_DIR}")
    target_link_libraries(${target} ${scope} ${ARGN})
endfunction()

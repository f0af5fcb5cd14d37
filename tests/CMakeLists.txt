# Tests that cross modules. Each *_test.cpp is a GoogleTest program linked to everything; each *_test.py runs the built
# programs, passes with exit code 0 and is skipped with 77. Each has a home of its own, so several run at a time.
# All start in the root of the sources and find the programs in $GRAPEVINE_BIN_DIR.
if(GRAPEVINE_TARGET OR NOT CMAKE_SYSTEM_NAME STREQUAL "Linux")  # They look into /proc, and use the tools of Linux.
    return()
endif()
grapevine_sources("${CMAKE_CURRENT_SOURCE_DIR}")
# Programs that tests start: tests_NAME. Scripts that measure use them, too.
set(nodes attacker stream_node)
set(attacker_links grapevine_sim)
set(stream_node_links grapevine_api)
set(only_on_demand EXCLUDE_FROM_ALL)
if(GRAPEVINE_TESTS)
    set(only_on_demand "")
endif()
foreach(node IN LISTS nodes)
    list(REMOVE_ITEM SOURCES "${CMAKE_CURRENT_SOURCE_DIR}/${node}.cpp")
    if(NOT GRAPEVINE_FUZZ)
        grapevine_executable(tests_${node} ${node}.cpp ${only_on_demand} LINK ${${node}_links})
        add_dependencies(tests tests_${node})
        add_dependencies(benches tests_${node})
    endif()
endforeach()
set(support "${SOURCES}")
list(FILTER TESTS EXCLUDE REGEX "_testing\\.cpp$")
foreach(source IN LISTS TESTS)
    cmake_path(GET source STEM stem)
    string(REGEX REPLACE "_test$" "" name "${stem}")
    if(name STREQUAL "guest")  # It loads the library that users get.
        grapevine_test(tests_guest "${source}" LABELS process LINK grapevine)
        continue()
    endif()
    grapevine_test(tests_${name} "${source};${support}" LABELS process TIMEOUT 600
        LINK grapevine_tools)
    if(TARGET tests_${name}_test)
        add_dependencies(tests_${name}_test programs)
    endif()
endforeach()

if(NOT GRAPEVINE_TESTS OR GRAPEVINE_FUZZ)
    return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_dependencies(tests programs)
set(slowdown 1)
if(GRAPEVINE_SANITIZE)
    set(slowdown 4)
endif()
math(EXPR timeout "${slowdown} * 600")
file(GLOB scripts CONFIGURE_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/*_test.py")
foreach(source IN LISTS scripts)
    cmake_path(GET source STEM stem)
    string(REGEX REPLACE "_test$" "" name "${stem}")
    add_test(NAME tests_${name} COMMAND "${Python3_EXECUTABLE}" "${source}" WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    set_tests_properties(tests_${name} PROPERTIES LABELS process TIMEOUT ${timeout} SKIP_RETURN_CODE 77
        ENVIRONMENT "${GRAPEVINE_TEST_ENVIRONMENT};PYTHONDONTWRITEBYTECODE=1")
    if(GRAPEVINE_SANITIZE MATCHES "thread")  # Here a few nodes keep a processor busy.
        set_tests_properties(tests_${name} PROPERTIES PROCESSORS 2)
    endif()
endforeach()
# Those that take a minute or more begin first, so that none of them is left alone at the end.
foreach(name IN ITEMS console_pages manual faults nat_mesh console_churn console python ledger supervisor chaos chaos_kernel discovery)
    set_tests_properties(tests_${name} PROPERTIES COST 100)
endforeach()
# Four minutes alone, and up to ten beside other tests. Each of its parts has a deadline of its own.
math(EXPR timeout "${slowdown} * 1500")
set_tests_properties(tests_console_pages tests_topics_healing PROPERTIES TIMEOUT ${timeout})
# These take minutes of real time, and the simulator tests the same behaviour. `scripts/test --long` runs them.
set_tests_properties(tests_attack tests_chaos tests_nat_troubles tests_topics_healing PROPERTIES LABELS "process;long")
set_tests_properties(tests_console_fabrics PROPERTIES LABELS "process;long") # A browser with 10,000 nodes needs minutes of CPU time.
if(GRAPEVINE_SANITIZE)  # The sanitizers cannot start in the sandbox of the units.
    set_tests_properties(tests_systemd PROPERTIES DISABLED ON)
    set_tests_properties(tests_python tests_examples tests_manual PROPERTIES DISABLED ON)  # Nor in programs that were built without.
endif()
if(GRAPEVINE_SANITIZE MATCHES "thread")  # They time several nodes, which then need two processors.
    set_tests_properties(tests_chaos_kernel tests_console tests_console_churn tests_experiments PROPERTIES RUN_SERIAL ON)
endif()
# They measure.
set_tests_properties(tests_bench PROPERTIES RUN_SERIAL ON)

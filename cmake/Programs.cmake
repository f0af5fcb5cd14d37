# Programs, tests, fuzz targets and benchmarks.

# The commit, for sources that mention GRAPEVINE_COMMIT: only they are compiled again after a commit.
set(GRAPEVINE_COMMIT "unknown")
find_program(GRAPEVINE_GIT git)
if(GRAPEVINE_GIT AND EXISTS "${PROJECT_SOURCE_DIR}/.git")
    execute_process(COMMAND "${GRAPEVINE_GIT}" -C "${PROJECT_SOURCE_DIR}" rev-parse --short=12 -q --verify HEAD
        OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    if(commit)
        set(GRAPEVINE_COMMIT "${commit}")
    endif()
    if(EXISTS "${PROJECT_SOURCE_DIR}/.git/logs/HEAD")
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/.git/logs/HEAD")
    endif()
endif()

# Defines GRAPEVINE_VERSION, and GRAPEVINE_COMMIT where a source names it. Called in the target's own folder.
function(grapevine_stamp_version target)
    get_target_property(sources ${target} SOURCES)
    foreach(source IN LISTS sources)
        file(STRINGS "${source}" mentions REGEX "GRAPEVINE_COMMIT" LIMIT_COUNT 1)
        if(mentions)
            set_property(SOURCE "${source}" APPEND PROPERTY COMPILE_DEFINITIONS
                "GRAPEVINE_COMMIT=\"${GRAPEVINE_COMMIT}\"")
        endif()
    endforeach()
    target_compile_definitions(${target} PRIVATE "GRAPEVINE_VERSION=\"${PROJECT_VERSION}\"")
endfunction()

if(WIN32)
    enable_language(RC)
    add_library(grapevine_manifest OBJECT packaging/windows/program.rc)
    target_include_directories(grapevine_manifest PRIVATE packaging/windows)
    add_library(grapevine_utf8_paths OBJECT cmake/third_party/mingw.cpp)
    target_link_options(grapevine_utf8_paths INTERFACE -Wl,--wrap=mbrtowc)
endif()

# An executable with the tree's flags. Benchmarks and the like pass EXCLUDE_FROM_ALL.
function(grapevine_executable target sources)
    cmake_parse_arguments(ARG "EXCLUDE_FROM_ALL" "" "LINK" ${ARGN})
    add_executable(${target} ${sources})
    target_link_libraries(${target} PRIVATE grapevine_flags ${ARG_LINK})
    target_compile_definitions(${target} PRIVATE "GRAPEVINE_VERSION=\"${PROJECT_VERSION}\"")
    if(ARG_EXCLUDE_FROM_ALL)
        set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
    if(WIN32)
        target_link_libraries(${target} PRIVATE grapevine_manifest grapevine_utf8_paths)
    elseif(TARGET grapevine_external_allocator)
        target_link_libraries(${target} PRIVATE grapevine_external_allocator)
    elseif(GRAPEVINE_STATIC_RUNTIME AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        target_link_options(${target} PRIVATE -static-libstdc++)
    endif()
endfunction()

# A program that users run: part of the target 'programs', installed as part of `component`.
function(grapevine_program target sources component)
    grapevine_executable(${target} "${sources}" ${ARGN})
    add_dependencies(programs ${target})
    grapevine_use_private_libraries(${target})
    install(TARGETS ${target} RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT ${component})
    if(GRAPEVINE_FUZZ)
        set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
endfunction()

# grapevine_test(<name> <sources> LABELS ... LINK ... [TIMEOUT seconds] [SHARDS n]): one GoogleTest program, one ctest, or
# several that share its tests between them, so that a long one keeps more than one processor busy. Under a sanitizer the
# time limit is four times as long. scripts/test runs two at a time for each processor, and such a program counts as two
# unless it mostly waits, as those labelled `process` do. The tests named after LONG run only as <name>_long, with the
# label `long`.
function(grapevine_test name sources)
    cmake_parse_arguments(ARG "" "TIMEOUT;SHARDS" "LABELS;LINK;LONG" ${ARGN})
    if(NOT sources OR NOT GRAPEVINE_TESTS OR GRAPEVINE_FUZZ)
        return()
    endif()
    grapevine_executable(${name}_test "${sources}" LINK ${ARG_LINK} grapevine_external_test)
    math(EXPR group "(${GRAPEVINE_UNITY_GROUP} + 1) / 2") # Tests take twice as long to compile.
    grapevine_compile_in_groups(${name}_test ${group})
    target_compile_options(${name}_test PRIVATE $<$<CONFIG:Release>:-O1 -g0>)  # The tests themselves need not be fast.
    add_dependencies(tests ${name}_test)
    if(NOT "process" IN_LIST ARG_LABELS)
        add_dependencies(unit_tests ${name}_test)
    endif()
    if(NOT ARG_TIMEOUT)
        set(ARG_TIMEOUT 300)
    endif()
    if(GRAPEVINE_SANITIZE OR WIN32) # Under Wine, a hundred pipes take a minute.
        math(EXPR ARG_TIMEOUT "4 * ${ARG_TIMEOUT}")
    endif()
    if(NOT ARG_SHARDS)
        set(ARG_SHARDS 1)
    endif()
    set(filter "")
    if(ARG_LONG)
        list(JOIN ARG_LONG ":" long)
        set(filter "--gtest_filter=-${long}")
        add_test(NAME ${name}_long COMMAND ${name}_test --gtest_brief=1 "--gtest_filter=${long}"
            WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
        set_tests_properties(${name}_long PROPERTIES LABELS long TIMEOUT ${ARG_TIMEOUT} PROCESSORS 2
            ENVIRONMENT "${GRAPEVINE_TEST_ENVIRONMENT}")
    endif()
    foreach(shard RANGE 1 ${ARG_SHARDS})
        set(test ${name})
        set(environment "${GRAPEVINE_TEST_ENVIRONMENT}")
        if(ARG_SHARDS GREATER 1)
            set(test ${name}_${shard})
            math(EXPR index "${shard} - 1")
            list(APPEND environment "GTEST_TOTAL_SHARDS=${ARG_SHARDS}" "GTEST_SHARD_INDEX=${index}")
        endif()
        add_test(NAME ${test} COMMAND ${name}_test --gtest_brief=1 ${filter} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
        set_tests_properties(${test} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT}
            ENVIRONMENT "${environment}")
        if(NOT "process" IN_LIST ARG_LABELS)
            set_tests_properties(${test} PROPERTIES PROCESSORS 2)
        endif()
    endforeach()
endfunction()

# The name of a unit's own program: <layer>_<unit>, once if the unit already begins with its layer.
function(grapevine_unit_name result layer source)
    cmake_path(GET source STEM stem)
    if(stem MATCHES "^${layer}_")
        set(${result} "${stem}" PARENT_SCOPE)
    else()
        set(${result} "${layer}_${stem}" PARENT_SCOPE)
    endif()
endfunction()

add_library(grapevine_replay_main OBJECT EXCLUDE_FROM_ALL cmake/fuzz/replay_main.cpp)
target_link_libraries(grapevine_replay_main PRIVATE grapevine_flags)

# One fuzz target for each source. With GRAPEVINE_FUZZ it is a libFuzzer program; otherwise a small main replays files
# or seeded random inputs, and ctest runs it briefly so that a fuzz target cannot rot.
# Known inputs live in <folder of the unit>/corpus/<unit>/, where <unit> is the source's name without .cpp.
function(grapevine_fuzzers layer sources)
    if(NOT GRAPEVINE_TESTS AND NOT GRAPEVINE_FUZZ)
        return()
    endif()
    foreach(source IN LISTS sources)
        grapevine_unit_name(target ${layer} "${source}")
        if(GRAPEVINE_FUZZ)
            grapevine_executable(${target} "${source}" LINK ${ARGN})
            target_link_options(${target} PRIVATE -fsanitize=fuzzer)
        else()
            grapevine_executable(${target} "${source}" LINK grapevine_replay_main ${ARGN})
            grapevine_fuzz_smoke(${target} "${source}")
            add_dependencies(tests ${target})
            add_dependencies(unit_tests ${target})
        endif()
        add_dependencies(fuzzers ${target})
    endforeach()
endfunction()

function(grapevine_fuzz_smoke target source)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET source STEM stem)
    set(corpus "${folder}/corpus/${stem}")
    if(NOT IS_DIRECTORY "${corpus}")
        set(corpus "")
    endif()
    set(runs ${GRAPEVINE_FUZZ_SMOKE_RUNS})
    if(stem MATCHES "^(whole_node|calls)_fuzz$")  # Each input makes handshakes.
        math(EXPR runs "${runs} / 10")
    endif()
    add_test(NAME ${target} COMMAND ${target} --runs ${runs} --seed 1 ${corpus}
        WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    set(timeout 300)
    if(GRAPEVINE_SANITIZE)
        math(EXPR timeout "4 * ${timeout}")
    endif()
    set_tests_properties(${target} PROPERTIES LABELS "fuzz" TIMEOUT ${timeout})
endfunction()

# One Google Benchmark program for each source; a source may bring its own main.
function(grapevine_benches layer sources)
    if(NOT GRAPEVINE_BENCH OR NOT GRAPEVINE_UNIT_BENCHES OR GRAPEVINE_FUZZ)
        return()
    endif()
    foreach(source IN LISTS sources)
        grapevine_unit_name(target ${layer} "${source}")
        grapevine_executable(${target} "${source}" EXCLUDE_FROM_ALL
            LINK ${ARGN} benchmark::benchmark benchmark::benchmark_main)
        add_dependencies(benches ${target})
    endforeach()
endfunction()

# Language, warnings, sanitizers, linker and launcher: what every target of the tree shares.
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib")
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib")

add_library(grapevine_flags INTERFACE)
target_compile_options(grapevine_flags INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wnon-virtual-dtor -fstack-protector-strong
    -ffunction-sections -fdata-sections)

if(WIN32)
    # For Windows 10 and later. Its headers get as few macros as they allow.
    add_compile_definitions(_WIN32_WINNT=0x0A00 WIN32_LEAN_AND_MEAN NOMINMAX NOGDI __USE_MINGW_ANSI_STDIO=1)
    add_compile_options(-Wa,-mbig-obj)
    # g++ checks formats against Microsoft's printf(), which is not the one in use. Its linker keeps all sections.
    target_compile_options(grapevine_flags INTERFACE -Wno-format -fno-function-sections -fno-data-sections)
    target_link_options(grapevine_flags INTERFACE -static -fstack-protector-strong -Wl,--no-insert-timestamp)
elseif(APPLE)
    target_link_options(grapevine_flags INTERFACE -Wl,-dead_strip)
else()
    target_link_options(grapevine_flags INTERFACE -Wl,--as-needed -Wl,--gc-sections -Wl,-z,relro -Wl,-z,now
        -Wl,--build-id=sha1)
    # Line tables are most of a program's size. Debuggers and profilers read them compressed, and packages are stripped.
    target_link_options(grapevine_flags INTERFACE $<$<CONFIG:Release>:-Wl,--compress-debug-sections=zlib>)
endif()

# The formatter's indentation shows to which `if` an `else` belongs, also inside the macros of GoogleTest.
target_compile_options(grapevine_flags INTERFACE -Wno-dangling-else)
if(GRAPEVINE_WERROR)
    target_compile_options(grapevine_flags INTERFACE -Werror)
endif()
# g++ 12 reports these wrongly, at moves of variants and inside its own library; clang and the sanitizers look after them.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(grapevine_flags INTERFACE -Wno-restrict -Wno-array-bounds -Wno-stringop-overflow
        -Wno-stringop-overread -Wno-maybe-uninitialized -Wno-dangling-pointer)
endif()

# Several sources of a library or of a test program as one: a build from nothing takes a third of the time, one after a
# change of a single source some seconds more. Then two sources of one target may not have names of their own that clash.
option(GRAPEVINE_UNITY "compile sources in groups" ON)
# Large groups parse each header, and compile each template, less often. Small ones are faster after a change.
set(GRAPEVINE_UNITY_GROUP 48 CACHE STRING "sources of a library in one group")
set(GRAPEVINE_UNITY_TEST_GROUP 6 CACHE STRING "sources of a test program in one group")
if(GRAPEVINE_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(grapevine_flags INTERFACE -Wno-subobject-linkage
        --param=ggc-min-heapsize=524288) # In KiB. Collecting garbage later saves a tenth of the time.
endif()

function(grapevine_compile_in_groups target size)
    # Each test of wire has its own vectors and checks, and each test of node its own keys.
    if(GRAPEVINE_UNITY AND NOT target MATCHES "^(.*wire|node)_test$")
        set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE ${size})
    endif()
endfunction()

# libstdc++ 12 uses its own deprecated functions in std::stable_sort.
if(CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    target_compile_options(grapevine_flags INTERFACE -Wno-deprecated-declarations)
endif()

# Also in releases: an index out of range ends the process, where it could otherwise be exploited.
target_compile_definitions(grapevine_flags INTERFACE _GLIBCXX_ASSERTIONS)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT GRAPEVINE_SANITIZE)
    target_compile_options(grapevine_flags INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
endif()

# Two builds of one commit give the same bytes, wherever their folders are.
add_compile_options($<$<CONFIG:Release>:-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.>)
if(GRAPEVINE_TARGET MATCHES "linux")
    add_link_options("-Wl,-T,${CMAKE_CURRENT_LIST_DIR}/zig_runtime.ld")
endif()

if(GRAPEVINE_SANITIZE)
    add_compile_options(-fsanitize=${GRAPEVINE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${GRAPEVINE_SANITIZE})
    # g++ loses track of initialisation in instrumented code.
    target_compile_options(grapevine_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
    # The thread sanitizer of g++ knows no fences; Boost.Asio has a form without them.
    if(GRAPEVINE_SANITIZE MATCHES "thread")
        add_compile_definitions(BOOST_ASIO_DISABLE_FENCED_BLOCK)
        add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
    endif()
endif()
if(GRAPEVINE_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()

# The target prefers the libraries that are installed with it (Packaging.cmake), also for what those need in turn.
function(grapevine_use_private_libraries target)
    if(GRAPEVINE_TARGET OR APPLE)
        return()
    endif()
    set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/grapevine" BUILD_WITH_INSTALL_RPATH ON)
    target_link_options(${target} PRIVATE -Wl,--disable-new-dtags)
endfunction()

# Not for releases: mold keeps the imports of code that it has dropped, so they would need a newer glibc.
find_program(GRAPEVINE_MOLD mold)
if(GRAPEVINE_MOLD AND NOT CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_SYSTEM_NAME STREQUAL "Linux" AND NOT GRAPEVINE_TARGET)
    add_link_options(-fuse-ld=mold)
endif()

# The base folder makes object files of different build folders interchangeable for ccache.
find_program(GRAPEVINE_CCACHE_PROGRAM ccache)
if(GRAPEVINE_CCACHE AND GRAPEVINE_CCACHE_PROGRAM)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_NOHASHDIR=1
        "CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}" "${GRAPEVINE_CCACHE_PROGRAM}")
endif()

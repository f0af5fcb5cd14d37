# Libraries from the distribution or from scripts/deps, each as one target grapevine_external_<name> that layers name after EXTERNAL.
# Boost.Asio, Boost.JSON and toml++ are compiled here, once, from their installed headers: their shared libraries would
# bring a second C++ runtime beside the static one of the programs.
if(GRAPEVINE_TARGET)  # Its libraries are static, so theirs are needed too.
    set(PKG_CONFIG_ARGN --static)
    add_compile_definitions(NGTCP2_STATICLIB SODIUM_STATIC CARES_STATICLIB $<$<BOOL:${WIN32}>:GNUTLS_INTERNAL_BUILD>)
endif()
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

function(grapevine_external name)
    add_library(grapevine_external_${name} INTERFACE)
    target_link_libraries(grapevine_external_${name} INTERFACE ${ARGN})
endfunction()

# A library of which only headers are used, found by one of them.
function(grapevine_headers name header)
    find_path(GRAPEVINE_INCLUDE_${name} ${header} REQUIRED)
    grapevine_external(${name})
    target_include_directories(grapevine_external_${name} SYSTEM INTERFACE "${GRAPEVINE_INCLUDE_${name}}")
endfunction()

function(grapevine_compiled_external name)
    cmake_parse_arguments(ARG "" "" "DEFINES;LINK" ${ARGN})
    add_library(grapevine_compiled_${name} STATIC EXCLUDE_FROM_ALL
        "${PROJECT_SOURCE_DIR}/cmake/third_party/${name}.cpp")
    target_compile_definitions(grapevine_compiled_${name} PUBLIC ${ARG_DEFINES})
    target_link_libraries(grapevine_compiled_${name} PUBLIC ${ARG_LINK})
    grapevine_external(${name} grapevine_compiled_${name})
endfunction()

# A library that pkg-config knows. With GRAPEVINE_HEADERS_ONLY, this machine's headers of it will do.
function(grapevine_package name)
    if(GRAPEVINE_HEADERS_ONLY)
        grapevine_external(${name})
        target_include_directories(grapevine_external_${name} SYSTEM INTERFACE "${GRAPEVINE_DEPS}/borrowed")
        return()
    endif()
    pkg_check_modules(${name} REQUIRED IMPORTED_TARGET ${ARGN})
    grapevine_external(${name} PkgConfig::${name})
endfunction()

grapevine_package(sodium libsodium)
grapevine_package(ngtcp2 libngtcp2_crypto_gnutls>=1.11 libngtcp2>=1.11 gnutls>=3.7.9)
grapevine_package(gnutls gnutls>=3.7.9)
grapevine_package(cares libcares)
grapevine_package(sqlite sqlite3)
grapevine_package(zlib zlib)
if(GRAPEVINE_TARGET MATCHES "musl")
    grapevine_package(allocator mimalloc)
endif()

grapevine_headers(boost boost/json/src.hpp)
grapevine_headers(toml_headers toml++/toml.h)
grapevine_headers(expected tl/expected.hpp)
grapevine_headers(protozero protozero/pbf_writer.hpp)
grapevine_headers(cli11 CLI/CLI.hpp)
link_libraries($<BUILD_INTERFACE:grapevine_external_expected>)
file(STRINGS "${GRAPEVINE_INCLUDE_boost}/boost/version.hpp" boost_version REGEX "^#define BOOST_VERSION ")
string(REGEX MATCH "[0-9]+" boost_version "${boost_version}")
if(boost_version LESS 108100)
    message(FATAL_ERROR "Boost 1.81 or later is needed; ${GRAPEVINE_INCLUDE_boost} has ${boost_version}")
endif()

grapevine_external(system Threads::Threads ${CMAKE_DL_LIBS} "$<$<BOOL:${WIN32}>:ws2_32;mswsock;iphlpapi;netapi32;bcrypt>"
    "$<$<PLATFORM_ID:Linux>:rt>")  # Before glibc 2.34, timer_create() is in librt.
grapevine_compiled_external(asio LINK grapevine_external_boost grapevine_external_system
    DEFINES BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_IOCP)
# Headers only. Its compiled half includes WebSocket, whose std::random_device would make the programs need glibc 2.36.
grapevine_external(beast grapevine_external_asio)
grapevine_compiled_external(json LINK grapevine_external_boost DEFINES BOOST_JSON_NO_LIB BOOST_CONTAINER_NO_LIB)
grapevine_compiled_external(toml LINK grapevine_external_toml_headers DEFINES TOML_HEADER_ONLY=0 TOML_ENABLE_FORMATTERS=0)

if(GRAPEVINE_TESTS AND NOT GRAPEVINE_FUZZ)
    find_package(GTest REQUIRED)
    find_library(GRAPEVINE_RAPIDCHECK rapidcheck REQUIRED)
    grapevine_external(test GTest::gtest_main GTest::gmock "${GRAPEVINE_RAPIDCHECK}")

    # The official definitions of OTLP, which come as sources generated for the installed protobuf.
    find_path(GRAPEVINE_OTLP_PROTO opentelemetry/proto/collector/trace/v1/trace_service.pb.cc)
    find_library(GRAPEVINE_PROTOBUF protobuf)
    if(GRAPEVINE_OTLP_PROTO AND GRAPEVINE_PROTOBUF)
        set(otlp_proto_sources common/v1/common resource/v1/resource trace/v1/trace metrics/v1/metrics logs/v1/logs
            collector/trace/v1/trace_service collector/metrics/v1/metrics_service collector/logs/v1/logs_service)
        list(TRANSFORM otlp_proto_sources PREPEND "${GRAPEVINE_OTLP_PROTO}/opentelemetry/proto/")
        list(TRANSFORM otlp_proto_sources APPEND ".pb.cc")
        add_library(grapevine_compiled_otlp_proto STATIC EXCLUDE_FROM_ALL ${otlp_proto_sources})
        target_include_directories(grapevine_compiled_otlp_proto SYSTEM PUBLIC "${GRAPEVINE_OTLP_PROTO}")
        target_link_libraries(grapevine_compiled_otlp_proto PUBLIC "${GRAPEVINE_PROTOBUF}" Threads::Threads)
        grapevine_external(otlp_proto grapevine_compiled_otlp_proto)
    else()
        message(STATUS "libopentelemetry-proto-dev or libprotobuf-dev is not installed: no OTLP conformance test")
    endif()
endif()
if(GRAPEVINE_BENCH)
    find_package(benchmark QUIET)
    set(GRAPEVINE_UNIT_BENCHES ${benchmark_FOUND})
endif()

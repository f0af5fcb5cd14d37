# Libraries from the distribution, each as one target grapevine_external_<name> that layers name after EXTERNAL.
# Boost.Asio, Boost.JSON and toml++ are compiled here, once, from their installed headers: their shared libraries would
# bring a second C++ runtime beside the static one of the programs.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(Boost 1.81 REQUIRED)

function(grapevine_external name)
    add_library(grapevine_external_${name} INTERFACE)
    target_link_libraries(grapevine_external_${name} INTERFACE ${ARGN})
endfunction()

function(grapevine_compiled_external name)
    cmake_parse_arguments(ARG "" "" "DEFINES;LINK" ${ARGN})
    add_library(grapevine_compiled_${name} STATIC EXCLUDE_FROM_ALL
        "${PROJECT_SOURCE_DIR}/cmake/third_party/${name}.cpp")
    target_compile_definitions(grapevine_compiled_${name} PUBLIC ${ARG_DEFINES})
    target_link_libraries(grapevine_compiled_${name} PUBLIC ${ARG_LINK})
    grapevine_external(${name} grapevine_compiled_${name})
endfunction()

pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(NGTCP2 REQUIRED IMPORTED_TARGET libngtcp2>=1.11 libngtcp2_crypto_gnutls>=1.11 gnutls>=3.7.9)
grapevine_external(sodium PkgConfig::SODIUM)
grapevine_external(ngtcp2 PkgConfig::NGTCP2)
grapevine_compiled_external(asio LINK Boost::headers Threads::Threads
    DEFINES BOOST_ASIO_SEPARATE_COMPILATION BOOST_ASIO_NO_DEPRECATED)
# Headers only. Its compiled half includes WebSocket, whose std::random_device would make the programs need glibc 2.36.
grapevine_external(beast grapevine_external_asio)
grapevine_compiled_external(json LINK Boost::headers DEFINES BOOST_JSON_NO_LIB BOOST_CONTAINER_NO_LIB)
grapevine_compiled_external(toml DEFINES TOML_HEADER_ONLY=0 TOML_ENABLE_FORMATTERS=0)

pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls>=3.7.9)
find_package(ZLIB REQUIRED)
grapevine_external(cares PkgConfig::CARES)
grapevine_external(sqlite PkgConfig::SQLITE)
grapevine_external(gnutls PkgConfig::GNUTLS)
grapevine_external(zlib ZLIB::ZLIB)
find_path(GRAPEVINE_PROTOZERO_INCLUDE protozero/pbf_writer.hpp REQUIRED)
grapevine_external(protozero)
target_include_directories(grapevine_external_protozero SYSTEM INTERFACE "${GRAPEVINE_PROTOZERO_INCLUDE}")

find_package(tl-expected REQUIRED)
find_path(GRAPEVINE_CLI11_INCLUDE CLI/CLI.hpp REQUIRED)
grapevine_external(cli11)
target_include_directories(grapevine_external_cli11 SYSTEM INTERFACE "${GRAPEVINE_CLI11_INCLUDE}")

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

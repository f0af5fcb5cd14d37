grapevine_layer(console DEPENDS host supervisor_requests EXTERNAL json sqlite)

# The schema of the API is built in, from the file that people read.
set(openapi_source "${CMAKE_CURRENT_SOURCE_DIR}/openapi.json")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${openapi_source}")
file(READ "${openapi_source}" GRAPEVINE_OPENAPI)
configure_file(openapi_text.cpp.in "${CMAKE_CURRENT_BINARY_DIR}/openapi_text.cpp" @ONLY)
target_sources(grapevine_console PRIVATE "${CMAKE_CURRENT_BINARY_DIR}/openapi_text.cpp")

# Certificates for the tests, and the client's side of TLS.
if(TARGET console_test)
    target_link_libraries(console_test PRIVATE grapevine_host_testing)
endif()

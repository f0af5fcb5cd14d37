grapevine_layer(io DEPENDS stack otlp relay EXTERNAL asio beast cares gnutls json toml zlib)
if(TEST io)  # It waits most of the time.
    set_tests_properties(io PROPERTIES PROCESSORS 1 COST 100)
endif()

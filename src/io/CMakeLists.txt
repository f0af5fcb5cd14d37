grapevine_layer(io DEPENDS stack otlp relay EXTERNAL asio beast cares gnutls json toml zlib)
grapevine_prefer_small(grapevine_io host.cpp loop/runtime.cpp loop/timer_table.cpp net/udp_socket.cpp)
if(TEST io)  # It waits most of the time.
    set_tests_properties(io PROPERTIES PROCESSORS 1 COST 100)
endif()

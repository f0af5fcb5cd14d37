grapevine_layer(host DEPENDS stack platform otlp relay HELPERS platform EXTERNAL asio beast gnutls json toml zlib)
if(TEST host)  # It waits most of the time.
    set_tests_properties(host PROPERTIES PROCESSORS 1 COST 100)
endif()

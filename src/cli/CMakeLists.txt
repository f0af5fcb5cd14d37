grapevine_layer(cli DEPENDS api node_types EXTERNAL json)
if(TARGET cli_test)
    target_link_libraries(cli_test PRIVATE grapevine_host_testing)
endif()

# The target cannot be called like the library, so the file is named here.
grapevine_program(grapevine_program main.cpp programs LINK grapevine_cli)
set_target_properties(grapevine_program PROPERTIES OUTPUT_NAME grapevine)
if(NOT WIN32)
    grapevine_install_completion(grapevine-tools)
endif()

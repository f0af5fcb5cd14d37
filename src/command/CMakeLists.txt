grapevine_layer(command DEPENDS io grapevine node_types EXTERNAL json)
if(TARGET command_test)
    target_link_libraries(command_test PRIVATE grapevine_io_testing)
endif()

# The target cannot be called like the library, so the file is named here.
grapevine_program(grapevine_program main.cpp programs LINK grapevine_command)
set_target_properties(grapevine_program PROPERTIES OUTPUT_NAME grapevine)
grapevine_install_completion(grapevine-tools)

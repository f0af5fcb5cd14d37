grapevine_layer(tools DEPENDS cli chaos sim console EXTERNAL json)
grapevine_stamp_version(grapevine_tools)
if(TARGET tools_test)
    target_link_libraries(tools_test PRIVATE grapevine_host_testing grapevine_console_testing)
endif()

grapevine_program(grapevine-tools main.cpp tools LINK grapevine_tools)

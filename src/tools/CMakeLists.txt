grapevine_layer(tools DEPENDS command chaos sim console EXTERNAL json)
grapevine_stamp_version(grapevine_tools)
if(TARGET tools_test)
    target_link_libraries(tools_test PRIVATE grapevine_io_testing grapevine_console_testing)
endif()

grapevine_program(grapevine-tools main.cpp tools LINK grapevine_tools)

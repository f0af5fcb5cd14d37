grapevine_layer(platform DEPENDS quic paths EXTERNAL asio cares json system)
# The first is 1 or 0, and only this layer's sources may ask for it. The second is for macOS.
target_compile_definitions(grapevine_platform PRIVATE GRAPEVINE_LINUX=$<BOOL:${GRAPEVINE_LINUX_FAST_PATHS}>
    __APPLE_USE_RFC_3542)
if(TARGET platform_test)
    target_compile_definitions(platform_test PRIVATE GRAPEVINE_LINUX=$<BOOL:${GRAPEVINE_LINUX_FAST_PATHS}>)
endif()

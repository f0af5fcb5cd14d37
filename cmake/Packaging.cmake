# `cpack -G DEB` in a build folder makes the Debian packages: grapevine for every host, grapevine-tools for those on
# which somebody watches or tests a mesh, and the library for developers.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME grapevine)
set(CPACK_PACKAGE_VENDOR "The grapevine authors")
set(CPACK_PACKAGE_CONTACT "The grapevine authors")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "${PROJECT_DESCRIPTION}")
set(CPACK_RESOURCE_FILE_LICENSE "${PROJECT_SOURCE_DIR}/LICENSE")
set(CPACK_PACKAGE_DIRECTORY "${PROJECT_BINARY_DIR}/packages")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL programs tools library)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME grapevine)
set(CPACK_DEBIAN_TOOLS_PACKAGE_NAME grapevine-tools)
set(CPACK_DEBIAN_TOOLS_DESCRIPTION "The console, the supervisor, chaos tests and the simulator of the grapevine command.")
# The two programs start each other, so they are of one release. Older releases had all files in the package grapevine.
set(CPACK_DEBIAN_TOOLS_PACKAGE_DEPENDS "grapevine (= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_TOOLS_PACKAGE_REPLACES "grapevine (<< ${PROJECT_VERSION})")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libgrapevine-dev)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS libexpected-dev)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SUGGESTS grapevine-tools)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SUGGESTS "python3, iproute2")  # For grapevine lab nat.
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA
    "${PROJECT_SOURCE_DIR}/packaging/deb/postinst;${PROJECT_SOURCE_DIR}/packaging/deb/postrm")
set(CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_EXTRA
    "${PROJECT_SOURCE_DIR}/packaging/deb/tools/postinst;${PROJECT_SOURCE_DIR}/packaging/deb/postrm")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_STRIP_FILES ON)
include(CPack)

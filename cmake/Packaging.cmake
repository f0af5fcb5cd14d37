# `cpack -G DEB` in a build folder makes the Debian packages: grapevine for every host, grapevine-tools for those on
# which somebody watches or tests a mesh, and the library for developers.

# Debian 12 has a recent ngtcp2 only in its backports, and its static library cannot go into a shared one.
foreach(library IN ITEMS ngtcp2 ngtcp2_crypto_gnutls)
    file(GLOB versions "${pkgcfg_lib_ngtcp2_${library}}.*")
    install(FILES ${versions} DESTINATION lib/grapevine COMPONENT programs)
endforeach()
# The licences of what is bundled or compiled in, which scripts/release collects.
install(DIRECTORY "${PROJECT_BINARY_DIR}/bundled" DESTINATION "${CMAKE_INSTALL_DOCDIR}" COMPONENT programs OPTIONAL)

# Not by dpkg-shlibdeps, which would name ngtcp2, and cannot read the programs of another architecture.
execute_process(COMMAND getconf GNU_LIBC_VERSION OUTPUT_VARIABLE glibc OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
string(REPLACE "glibc " "" glibc "${glibc}")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS
    "libc6 (>= ${glibc}), libgcc-s1, libgnutls30 (>= ${gnutls_VERSION}), libsodium23, libc-ares2 (>= ${cares_VERSION}), zlib1g")
if(NOT GRAPEVINE_STATIC_RUNTIME)
    string(APPEND CPACK_DEBIAN_PROGRAMS_PACKAGE_DEPENDS ", libstdc++6 (>= 12)")
endif()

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
set(CPACK_DEBIAN_TOOLS_PACKAGE_DEPENDS "grapevine (= ${PROJECT_VERSION}), libsqlite3-0")
set(CPACK_DEBIAN_TOOLS_PACKAGE_REPLACES "grapevine (<< ${PROJECT_VERSION})")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME libgrapevine-dev)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_DEPENDS "grapevine (= ${PROJECT_VERSION}), libstdc++6 (>= 12), libexpected-dev")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SUGGESTS grapevine-tools)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SUGGESTS "python3, iproute2")  # For grapevine lab nat.
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_CONTROL_EXTRA
    "${PROJECT_SOURCE_DIR}/packaging/deb/postinst;${PROJECT_SOURCE_DIR}/packaging/deb/prerm;${PROJECT_SOURCE_DIR}/packaging/deb/postrm")
set(CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_EXTRA
    "${PROJECT_SOURCE_DIR}/packaging/deb/tools/postinst;${PROJECT_SOURCE_DIR}/packaging/deb/tools/prerm;${PROJECT_SOURCE_DIR}/packaging/deb/postrm")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_STRIP_FILES ON)
include(CPack)

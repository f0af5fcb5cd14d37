# The services of packaging/systemd, with the place where the programs are installed, and the documentation to which they
# refer. The prefix is known when they are installed: cmake --install and cpack choose their own.
function(grapevine_install_unit name component)
    install(CODE "
        file(READ \"${PROJECT_SOURCE_DIR}/packaging/systemd/${name}\" text)
        string(REPLACE /usr/bin/ \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/\" text \"\${text}\")
        string(REPLACE /usr/share/ \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/\" text \"\${text}\")
        file(WRITE \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${name}\" \"\${text}\")"
        COMPONENT ${component})
endfunction()
grapevine_install_unit(grapevine@.service programs)
grapevine_install_unit(grapevine-console.service tools)
install(FILES packaging/systemd/grapevine.sysusers DESTINATION lib/sysusers.d RENAME grapevine.conf COMPONENT programs)
install(DIRECTORY packaging/monitoring packaging/containers DESTINATION "${CMAKE_INSTALL_DATADIR}/grapevine" COMPONENT tools
    PATTERN "*_test.yml" EXCLUDE)

# What `cmake --install` installs, and the Debian package that `cpack` makes of it (README.md).
install(TARGETS pillarbox DESTINATION bin)
install(FILES sysusers.conf DESTINATION lib/sysusers.d RENAME pillarbox.conf)
install(PROGRAMS ${CMAKE_SOURCE_DIR}/deploy/scripts/make_certs.sh DESTINATION share/pillarbox)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/deploy/integrations/ DESTINATION share/pillarbox PATTERN README.md EXCLUDE)
install(DIRECTORY ${CMAKE_SOURCE_DIR}/deploy/docs/ DESTINATION share/doc/pillarbox)

# The prefix is known only at the installation, so the script runs then.
install(CODE "set(program \"$<TARGET_FILE:pillarbox>\")")
install(CODE "set(raft_archive \"${RAFT_ARCHIVE}\")")
install(SCRIPT install.cmake)

set(CPACK_GENERATOR DEB)
set(CPACK_SOURCE_GENERATOR "")
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/debian/package.cmake)
include(CPack)

pkg_check_modules(LDAP REQUIRED IMPORTED_TARGET ldap lber)

pb_library(pb_ldap SOURCES ldapd_address.c ldapd_config.c ldapd_connection.c ldapd_directory.c ldapd_failover.c ldapd_filter.c
                           ldapd_request.c ldapd_server.c
           LINK pb_base pb_message pb_http_request PkgConfig::LDAP PkgConfig::JANSSON PkgConfig::YAML)

add_executable(pillarbox-ldap main.c)
set_target_properties(pillarbox-ldap PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/program)
target_compile_options(pillarbox-ldap PRIVATE ${PB_WARNINGS} -Wmissing-prototypes)
target_link_libraries(pillarbox-ldap PRIVATE pb_version pb_ldap)

# An installation has it only if the component is named.
install(TARGETS pillarbox-ldap DESTINATION bin COMPONENT ldap EXCLUDE_FROM_ALL)
install(FILES ../docs/operating/ldap.md ../package/copyright DESTINATION share/doc/pillarbox-ldap COMPONENT ldap EXCLUDE_FROM_ALL)
install(SCRIPT install.cmake COMPONENT ldap EXCLUDE_FROM_ALL)

# What the package pillarbox-ldap has in place of the values of deploy/package/debian/package.cmake.
set(CPACK_INSTALL_CMAKE_PROJECTS "${build};pillarbox;ldap;/")
set(CPACK_DEBIAN_PACKAGE_DEPENDS "ca-certificates, libldap-common")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "pillarbox")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "check of Pillarbox's passwords in an LDAP directory")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "The mail server Pillarbox can ask a URL whether a password is right.
This program answers by a search and a bind in LDAP or Active Directory.")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/postinst ${CMAKE_CURRENT_LIST_DIR}/prerm ${CMAKE_CURRENT_LIST_DIR}/postrm)

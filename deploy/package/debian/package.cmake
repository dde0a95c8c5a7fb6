# cpack reads this file each time it runs, so the version is that of the built program and not of the commit that was configured.
cmake_policy(VERSION 4.4)
set(here ${CMAKE_CURRENT_LIST_DIR})

# output_of(OUT COMMAND...)
function(output_of out)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${here} OUTPUT_VARIABLE text OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${out} "${text}" PARENT_SCOPE)
endfunction()

list(GET CPACK_INSTALL_CMAKE_PROJECTS 0 build)
output_of(said ${build}/program/${CPACK_PACKAGE_NAME} --version)
string(REPLACE "${CPACK_PACKAGE_NAME} " "" version "${said}")
output_of(CPACK_DEBIAN_PACKAGE_VERSION bash ../../scripts/version.sh package ${version})
output_of(seconds bash ../../scripts/version.sh seconds ${version})
output_of(date date -u -d @${seconds} -R)
set(maintainer "Pillarbox <root@localhost>")
if(EXISTS ${here}/../../../.git)
  output_of(maintainer git log -1 --no-show-signature "--format=%cn <%ce>")
endif()

# BoringSSL changes its interface from one release to the next, and keeps the names of its libraries.
output_of(boringssl dpkg-query -W "-f=\${Version}" android-libboringssl)
string(REGEX MATCH "^([0-9]+:)?([0-9]+)" boringssl ${boringssl})
math(EXPR next "${CMAKE_MATCH_2} + 1")
set(CPACK_DEBIAN_PACKAGE_DEPENDS
  "android-libboringssl (<< ${CMAKE_MATCH_1}${next}~), ca-certificates, systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "unbound, openssl, curl")

# The package neither provides mail-transport-agent nor conflicts with it: it has no sendmail, and may stand behind a Postfix.
set(CPACK_DEBIAN_PACKAGE_SECTION mail)
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "${maintainer}")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "mail server with SMTP, LMTP, IMAP, POP3 and Sieve")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION "Pillarbox is a mail store with its own frontends and an outbound queue.
It starts as one process, and grows to a cluster whose storage nodes
replicate every mailbox and the queue.")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${here}/conffiles ${here}/postinst ${here}/prerm ${here}/postrm)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_STRIP_FILES ON)

if(CPACK_PACKAGE_NAME STREQUAL pillarbox-ldap) # `cpack -P`
  include(${here}/../../ldap/debian/package.cmake)
endif()

set(CPACK_PILLARBOX_CHANGELOG "${CPACK_PACKAGE_NAME} (${CPACK_DEBIAN_PACKAGE_VERSION}) unstable; urgency=medium

  * Built from the project's sources. Their history lists the changes.

 -- ${maintainer}  ${date}
")
set(CPACK_PRE_BUILD_SCRIPTS ${here}/finish.cmake)

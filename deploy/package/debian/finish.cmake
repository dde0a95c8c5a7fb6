# cpack runs this between installing and packing. It adds the files that only a Debian package has.
set(root ${CPACK_TEMPORARY_DIRECTORY})
set(name ${CPACK_PACKAGE_NAME})
file(WRITE ${root}/usr/share/doc/${name}/changelog "${CPACK_PILLARBOX_CHANGELOG}")
execute_process(COMMAND gzip -9n ${root}/usr/share/doc/${name}/changelog COMMAND_ERROR_IS_FATAL ANY)
file(COPY ${CMAKE_CURRENT_LIST_DIR}/lintian/${name} DESTINATION ${root}/usr/share/lintian/overrides)
if(name STREQUAL pillarbox)
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../../scripts/site.sh --program ${root}/usr/bin/pillarbox ${root}/usr/share/doc/pillarbox/html
    COMMAND_ERROR_IS_FATAL ANY)
endif()
execute_process(COMMAND strip --remove-section=.comment ${root}/usr/bin/${name} COMMAND_ERROR_IS_FATAL ANY)
# The modes of a package must not depend on the umask of whoever builds it.
execute_process(COMMAND chmod -R u=rwX,go=rX ${root} COMMAND_ERROR_IS_FATAL ANY)

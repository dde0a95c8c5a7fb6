pb_library(pb_config SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/config.c ${CMAKE_CURRENT_SOURCE_DIR}/config_file.c ${CMAKE_CURRENT_SOURCE_DIR}/config_keys.c
           ${CMAKE_CURRENT_SOURCE_DIR}/config_load.c ${CMAKE_CURRENT_SOURCE_DIR}/config_effect.c
           ${CMAKE_CURRENT_SOURCE_DIR}/config_edit.c ${CMAKE_CURRENT_SOURCE_DIR}/local_time.c
           ${CMAKE_CURRENT_SOURCE_DIR}/memory_limit.c LINK pb_base PkgConfig::YAML)

pb_library(pb_cluster_tls SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/cluster_tls.c ${CMAKE_CURRENT_SOURCE_DIR}/open_ports.c LINK pb_config pb_rpc)

pb_library(pb_kubernetes SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes.c LINK pb_config pb_http)

pb_library(pb_zone DIRS deploy/program/zone LINK pb_dns pb_route pb_sign pb_verify)

pb_library(pb_import DIRS deploy/program/import LINK pb_auth pb_storage PkgConfig::JANSSON)

pb_library(pb_protocols DIRS deploy/program/migration/protocols LINK pb_source pb_imap)
pb_library(pb_maildir DIRS deploy/program/migration/maildir LINK pb_imap pb_storage pb_rpc BZip2::BZip2 PkgConfig::LZ4 PkgConfig::ZLIB PkgConfig::ZSTD)
pb_library(pb_count DIRS deploy/program/migration/count LINK pb_maildir pb_protocols)

# What both the roles and the verbs make of the configuration.
pb_library(pb_config_parts SOURCES public_profile.c public_site.c reports.c routing.c LINK pb_config pb_cluster_tls pb_autoconfig pb_zone pb_report pb_route pb_backend)

file(GLOB_RECURSE verb_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/verbs/*.c)
list(FILTER verb_sources EXCLUDE REGEX "/verbs/cmd/")
pb_library(pb_verbs SOURCES ${verb_sources} LINK pb_maildir pb_protocols pb_config_parts pb_cluster_tls pb_import pb_acme pb_smtp pb_sieve_host pb_node)
pb_table(pb_verbs deploy/program/verbs/cmd verb_def verbs)

pb_library(pb_migration DIRS deploy/program/migration LINK pb_count pb_verbs pb_pop3)

file(GLOB api_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api/*.c)
list(FILTER api_sources EXCLUDE REGEX "/api_console\\.c$")
pb_library(pb_api SOURCES ${api_sources} LINK pb_console pb_verbs pb_auth pb_admin pb_http)

pb_library(pb_ctl_words SOURCES ctl/ctl_words.c LINK pb_message)

file(GLOB program_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c ${CMAKE_CURRENT_SOURCE_DIR}/ctl/*.c
     ${CMAKE_CURRENT_SOURCE_DIR}/join/*.c ${CMAKE_CURRENT_SOURCE_DIR}/manual/*.c ${CMAKE_CURRENT_SOURCE_DIR}/scaling/*.c
     ${CMAKE_CURRENT_SOURCE_DIR}/service/*.c ${CMAKE_CURRENT_SOURCE_DIR}/setup/*.c)
list(FILTER program_sources EXCLUDE REGEX "/(config|config_edit|config_effect|config_file|config_keys|config_load|local_time|memory_limit|cluster_tls|kubernetes|public_profile|public_site|reports|routing|ctl_words)\.c$") # libraries of their own
add_executable(pillarbox ${program_sources})
set_target_properties(pillarbox PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/program)
pb_table(pillarbox deploy/program/ctl/cmd verb_def ctl)
target_compile_options(pillarbox PRIVATE ${PB_WARNINGS} -Wmissing-prototypes)
target_link_libraries(pillarbox PRIVATE pb_version)
target_link_libraries(pillarbox PRIVATE pb_api pb_ctl_words pb_migration pb_verbs pb_config_parts pb_cluster_tls pb_kubernetes pb_zone pb_import pb_config pb_acme pb_report pb_admin pb_imap pb_smtp pb_pop3 pb_managesieve pb_relay pb_route pb_sieve_host pb_dns pb_sign pb_mail pb_auth pb_limits pb_backend pb_net pb_node pb_storage_check pb_backup pb_storage)

set(console ${CMAKE_SOURCE_DIR}/deploy/console)
set(console_c ${CMAKE_BINARY_DIR}/gen/deploy/console_files.c)
file(GLOB_RECURSE console_names CONFIGURE_DEPENDS RELATIVE ${console} ${console}/*.html ${console}/*.css ${console}/*.js ${console}/*.svg)
list(TRANSFORM console_names PREPEND ${console}/ OUTPUT_VARIABLE console_paths)
add_custom_command(OUTPUT ${console_c} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUT=${console_c} -DFROM=${console} "-DFILES=${console_names}" -P ${CMAKE_CURRENT_SOURCE_DIR}/api/console_files.cmake
  DEPENDS ${console_paths} api/console_files.cmake)
pb_library(pb_console SOURCES api/api_console.c ${console_c} LINK pb_http)

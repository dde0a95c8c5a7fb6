pb_library(pb_zone DIRS deploy/admin/zone LINK pb_config pb_autoconfig pb_dns pb_route pb_sign pb_verify)
pb_library(pb_account_files DIRS deploy/admin/account_files LINK pb_auth pb_storage PkgConfig::JANSSON)

pb_library(pb_readers DIRS deploy/admin/readers LINK pb_base)
pb_library(pb_protocols DIRS deploy/admin/readers/protocols LINK pb_source pb_imap)
pb_library(pb_maildir DIRS deploy/admin/readers/maildir deploy/admin/readers/maildir/files deploy/admin/readers/maildir/format
  LINK pb_imap pb_storage pb_rpc BZip2::BZip2 PkgConfig::LZ4 PkgConfig::ZLIB PkgConfig::ZSTD)
pb_library(pb_count DIRS deploy/admin/migration/count LINK pb_maildir pb_protocols)

file(GLOB_RECURSE verb_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/verbs/*.c)
list(FILTER verb_sources EXCLUDE REGEX "/verbs/cmd/")
pb_library(pb_verbs SOURCES ${verb_sources} LINK pb_console pb_maildir pb_protocols pb_connections pb_zone pb_account_files pb_acme pb_smtp pb_sieve_host pb_node)
pb_table(pb_verbs deploy/admin/verbs/cmd verb_def verbs)

pb_library(pb_migration DIRS deploy/admin/migration deploy/admin/migration/import deploy/admin/migration/job
  LINK pb_readers pb_count pb_verbs pb_pop3)

file(GLOB api_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/api/*.c)
list(FILTER api_sources EXCLUDE REGEX "/api_console\\.c$")
set(examples_c ${CMAKE_BINARY_DIR}/gen/deploy/api_examples_text.c)
add_custom_command(OUTPUT ${examples_c} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUT=${examples_c} -DFROM=${CMAKE_CURRENT_SOURCE_DIR}/api/examples.json -P ${CMAKE_CURRENT_SOURCE_DIR}/api/examples.cmake
  DEPENDS api/examples.json api/examples.cmake)
pb_library(pb_api SOURCES ${api_sources} ${examples_c} LINK pb_console pb_verbs pb_auth pb_health pb_http)
pb_library(pb_webhooks DIRS deploy/admin/webhooks LINK pb_verbs pb_http)

pb_library(pb_survey DIRS deploy/admin/survey LINK pb_connections pb_node)
pb_library(pb_backup_driver DIRS deploy/admin/backup deploy/admin/backup/restore deploy/admin/backup/transfer deploy/admin/backup/verify
  LINK pb_survey pb_verbs pb_backup pb_s3)

pb_library(pb_ctl DIRS deploy/admin/ctl LINK pb_backup_driver pb_migration pb_verbs pb_storage_check)
pb_table(pb_ctl deploy/admin/ctl/cmd verb_def ctl)
pb_library(pb_upgrade DIRS deploy/admin/upgrade LINK pb_ctl)

set(console ${CMAKE_SOURCE_DIR}/deploy/console)
set(console_c ${CMAKE_BINARY_DIR}/gen/deploy/console_files.c)
file(GLOB_RECURSE console_names CONFIGURE_DEPENDS RELATIVE ${console} ${console}/*.html ${console}/*.css ${console}/*.js ${console}/*.json ${console}/*.svg)
list(TRANSFORM console_names PREPEND ${console}/ OUTPUT_VARIABLE console_paths)
add_custom_command(OUTPUT ${console_c} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUT=${console_c} -DFROM=${console} "-DFILES=${console_names}" -P ${CMAKE_CURRENT_SOURCE_DIR}/api/console_files.cmake
  DEPENDS ${console_paths} api/console_files.cmake)
pb_library(pb_console SOURCES api/api_console.c ${console_c} LINK pb_http)

pb_library(pb_storage
  DIRS storage/mailbox storage/directory storage/queue storage/abuse storage/audit storage/search storage/text storage/text/indexing
    storage/apply storage/apply/context storage/apply/account storage/apply/copy storage/apply/directory storage/apply/queue storage/apply/delivery
    storage/apply/failover storage/archive storage/outbox storage/webhooks storage/driver storage/method storage/scheduler
  LINK pb_base pb_schema pb_message pb_pack pb_encryption pb_rpc pb_replication pb_kv PkgConfig::UTF8PROC)
pb_table(pb_storage storage/apply/op storage_op storage_op)
pb_table(pb_storage storage/method/read storage_method storage_method)
# Verification of a replica, offline and online.
pb_library(pb_storage_check DIRS storage/check LINK pb_storage)
# Backups: their files and restore.
pb_library(pb_backup DIRS storage/backup storage/backup/take storage/backup/increment storage/backup/restore storage/backup/encrypted
    storage/backup/failover
  LINK pb_storage pb_encryption PkgConfig::ZSTD)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/node/CMakeLists.txt)
  add_subdirectory(node)
endif()

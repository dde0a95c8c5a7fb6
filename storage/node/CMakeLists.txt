pb_library(pb_node
  DIRS storage/node storage/node/local storage/node/gossip storage/node/cluster storage/node/indexer storage/node/scrub storage/node/archive storage/node/writer storage/node/balance storage/node/requests
    storage/node/jobs storage/node/jobs/handoff storage/node/jobs/housekeeper storage/node/jobs/maintenance
    storage/node/jobs/growth storage/node/jobs/balancer storage/node/jobs/scheduler
  LINK pb_storage_check pb_storage pb_replication pb_kv pb_rpc)
# Unit tests replace functions across the boundary of this file, so it must be an object of its own.
set_source_files_properties(requests/linear.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

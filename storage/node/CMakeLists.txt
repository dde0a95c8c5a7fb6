pb_library(pb_node
  DIRS storage/node storage/node/gossip storage/node/cluster storage/node/indexer storage/node/scrub storage/node/writer storage/node/balance storage/node/requests storage/node/jobs
  LINK pb_storage pb_replication pb_kv pb_rpc)

pb_library(pb_node
  DIRS storage/node storage/node/exchange storage/node/cluster storage/node/indexer storage/node/writer storage/node/balance storage/node/requests storage/node/chores
  LINK pb_storage pb_replication pb_kv pb_rpc)

set(LINK pb_node pb_kv pb_replication)

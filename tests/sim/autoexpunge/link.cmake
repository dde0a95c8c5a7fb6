set(LINK pb_test_shard pb_storage_check pb_storage pb_replication pb_kv pb_message)
set(LABEL "sim;full")

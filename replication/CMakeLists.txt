# May know proto/base only: the store is an interface (proto/base/kv.h), the state machine a struct repl_fsm.
pb_library(pb_replication DIRS replication replication/log replication/raft replication/group replication/copy replication/reads replication/offline LINK pb_base PkgConfig::RAFT)

# Fixtures that several test programs use. Each library is compiled once, and a program names it in its link.cmake.

# Requests and mail in their wire formats.
pb_fixture(pb_test_requests
  SOURCES
    tests/support/packed_mail.cc
    tests/unit/storage/apply/import_requests.cc
    tests/unit/storage/apply/outcome_requests.cc
    tests/unit/storage/directory/setting_op.cc
    tests/unit/storage/operate/audit_requests.cc
    tests/unit/storage/queue/queue_requests.cc
    tests/unit/storage/queue/queue_story.cc
  LINK pb_storage pb_replication pb_pack pb_message)

# A shard without Raft, and the rigs that are built from such shards.
pb_fixture(pb_test_shard
  SOURCES
    tests/unit/storage/apply/move_rig.cc
    tests/unit/storage/apply/outcome_rig.cc
    tests/unit/storage/apply/rights_requests.cc
    tests/unit/storage/apply/shard.cc
    tests/unit/storage/directory/tenant_requests.cc
    tests/unit/storage/operate/webhook_requests.cc
    tests/unit/storage/queue/queue_rig.cc
    tests/unit/storage/search/search_fixture.cc
  LINK pb_test_requests pb_storage_check pb_storage pb_kv)

# A storage node with its threads.
pb_fixture(pb_test_node
  SOURCES
    tests/unit/storage/node/node_fixture.cc
  LINK pb_node)

# A frontend's backend that is connected to such a node.
pb_fixture(pb_test_backend
  SOURCES
    tests/unit/frontend/backend/backend_fixture.cc
  LINK pb_test_node pb_auth pb_backend pb_net)

# Shards and requests that are built from the input of a fuzzer.
pb_fixture(pb_fuzz_shard
  SOURCES
    tests/fuzz/proto_build.cc
    tests/fuzz/shard_build.cc
  LINK pb_test_requests pb_storage_check)

# A program that defines some of the product's functions itself links this target. The linker then keeps the program's definition
# when it also needs another function from the batch that contains the original.
add_library(pb_replaces_functions INTERFACE)
target_link_options(pb_replaces_functions INTERFACE LINKER:--allow-multiple-definition)

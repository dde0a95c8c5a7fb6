# Real processes that crash under load. One script a kind of fault of `pillarbox all`, each a round of crash_rig.py; link_faults.py fails the link between frontend and storage. 77: the machine has no FUSE, no loop devices or no right to mount.
if(PB_FUZZ OR PB_SANITIZE STREQUAL "thread")
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

function(pb_cluster name timeout_s)
  add_test(NAME cluster_${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
  set_tests_properties(cluster_${name} PROPERTIES LABELS "full;cluster" TIMEOUT ${timeout_s} PROCESSORS 2 SKIP_RETURN_CODE 77
    ENVIRONMENT "PB_BIN=$<TARGET_FILE:pillarbox>;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/support")
endfunction()

pb_cluster(crash_selftest 30)
pb_cluster(crash_kill9 300)
pb_cluster(crash_points 500)
pb_cluster(link_faults 300)
pb_cluster(crash_powercut 300)
pb_cluster(crash_full 300)
pb_cluster(crash_ioerror 500)
pb_cluster(queue_large 300)
# Three or five storage nodes and two frontends: one cluster at a time, since it has addresses of its own.
pb_cluster(nodes_faults 900)
pb_cluster(nodes_five 600)
pb_cluster(nodes_drain 600)
pb_cluster(nodes_grow 600)
pb_cluster(nodes_limits 400)
pb_cluster(nodes_undelete 300)
pb_cluster(nodes_upgrade 1200)
pb_cluster(backup_restore 300)
pb_cluster(accounts_move 600)
pb_cluster(nodes_health 400)
pb_cluster(nodes_logins 600)
pb_cluster(nodes_queue 300)
pb_cluster(nodes_index 300)
pb_cluster(queue_kill9 900)
pb_cluster(queue_shared 400)
set_tests_properties(cluster_nodes_faults cluster_nodes_five cluster_nodes_drain cluster_nodes_grow cluster_nodes_limits cluster_nodes_undelete cluster_nodes_upgrade
  cluster_backup_restore cluster_accounts_move cluster_nodes_health cluster_nodes_logins cluster_nodes_queue cluster_queue_kill9 cluster_queue_shared
  cluster_nodes_index PROPERTIES RESOURCE_LOCK cluster_net)

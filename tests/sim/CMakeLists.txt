# The simulator: storage nodes in one thread, their disks (kv_mem), clocks and randomness from one seed. tests/sim/<part>/*.cc is a
# workload and its checks, as the library pb_sim_<part>; <part>/*_test.cc is the program sim_<part>. <part>/link.cmake names the libraries
# as in tests/unit: set(LINK pb_...), and may set LABEL (quick).
add_library(pb_sim STATIC sim.cc)
target_link_libraries(pb_sim PUBLIC pb_flags pb_replication pb_kv GTest::gtest)
pb_gtest(pb_sim)
file(GLOB sim_links CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/link.cmake)
foreach(l ${sim_links})
  get_filename_component(d ${l} DIRECTORY)
  get_filename_component(name ${d} NAME)
  if(name STREQUAL planted AND PB_SANITIZE) # what finds a planted bug is many seeds, not a sanitizer
    continue()
  endif()
  file(GLOB srcs CONFIGURE_DEPENDS ${d}/*.cc)
  set(tests ${srcs})
  list(FILTER srcs EXCLUDE REGEX "_test\\.cc$")
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  set(LINK "")
  set(LABEL quick)
  include(${l})
  if(NOT PB_SANITIZE AND name MATCHES "^(queue|outcome|shares|planted)$") # the same as with sanitizers, on more seeds
    set(LABEL long)
  endif()
  set(lib "")
  if(srcs)
    set(lib pb_sim_${name})
    add_library(${lib} STATIC ${srcs})
    target_link_libraries(${lib} PUBLIC pb_sim ${LINK})
    pb_gtest(${lib})
  endif()
  add_executable(sim_${name} ${tests})
  target_link_libraries(sim_${name} PRIVATE ${lib} ${LINK} pb_sim GTest::gtest_main)
  pb_gtest(sim_${name})
  add_test(NAME sim_${name} COMMAND sim_${name})
  set_tests_properties(sim_${name} PROPERTIES LABELS "${LABEL}" TIMEOUT 300)
  if(name STREQUAL planted) # some bugs take dozens of seeds, and others after each change of the code
    set_tests_properties(sim_planted PROPERTIES ENVIRONMENT PB_SIM_SEEDS=150)
  endif()
endforeach()

# The short run has the first seeds of these, and the long run all that the program has by itself.
function(pb_sim_short name seeds) # then more variables
  set_tests_properties(sim_${name} PROPERTIES ENVIRONMENT "PB_SIM_SEEDS=${seeds};${ARGN}")
  add_test(NAME sim_${name}_all COMMAND sim_${name})
  set_tests_properties(sim_${name}_all PROPERTIES LABELS long TIMEOUT 600)
endfunction()
if(PB_SANITIZE STREQUAL "address" AND NOT PB_FUZZ)
  pb_sim_short(storage 28 PB_SIM_STRIDE=3)
  pb_sim_short(cluster 4)
  pb_sim_short(replication 54)
endif()

if(NOT PB_FUZZ AND NOT PB_SANITIZE)
  add_test(NAME sim_gossip_large COMMAND sim_gossip)
  set_tests_properties(sim_gossip_large PROPERTIES LABELS long TIMEOUT 600 ENVIRONMENT "PB_SIM_SEEDS=300;PB_SIM_NODES=300;PB_SIM_SHARDS=7000")
endif()

# Many seeds of a minute each, in a build without sanitizers (preset release): two halves, side by side.
if(NOT PB_FUZZ AND NOT PB_SANITIZE)
  set(PB_SIM_MANY 150 CACHE STRING "Seeds in each half of the long run of sim_mail")
  foreach(half 1 2)
    math(EXPR last "${half} * ${PB_SIM_MANY}")
    math(EXPR first "${last} - ${PB_SIM_MANY} + 1")
    add_test(NAME sim_mail_many_${half} COMMAND sim_mail)
    set_tests_properties(sim_mail_many_${half} PROPERTIES LABELS long TIMEOUT 1800
      ENVIRONMENT "PB_SIM_FROM=${first};PB_SIM_SEEDS=${last};PB_SIM_MS=60000")
  endforeach()
endif()

# Gossip and the tables are compiled once more, with their planted bugs (proto/base/plant.h).
file(GLOB gossip_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/storage/node/gossip/*.c ${CMAKE_SOURCE_DIR}/proto/cluster/*.c)
add_library(pb_gossip_planted STATIC ${gossip_sources})
pb_batch(pb_gossip_planted)
target_compile_definitions(pb_gossip_planted PUBLIC PB_PLANT)
target_link_libraries(pb_gossip_planted PUBLIC pb_flags pb_rpc)
set(LINK pb_gossip_planted)

# The frontend's watches are compiled once more, without the rest of the backend. The simulator supplies the calls and the cluster map.
add_library(pb_watch_simulated STATIC ${CMAKE_SOURCE_DIR}/frontend/backend/watch.c ${CMAKE_SOURCE_DIR}/frontend/backend/watch_check.c)
target_link_libraries(pb_watch_simulated PUBLIC pb_flags pb_rpc)
set(LINK pb_watch_simulated)

# The plan is compiled once more, with its planted bugs (proto/base/plant.h).
add_library(pb_join_planted STATIC ${CMAKE_SOURCE_DIR}/deploy/program/join/plan.c)
target_compile_definitions(pb_join_planted PUBLIC PB_PLANT)
target_link_libraries(pb_join_planted PUBLIC pb_flags pb_base)
set(LINK pb_join_planted)

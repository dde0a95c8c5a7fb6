# The load program; compare.sh runs it against Pillarbox and Dovecot. Its parts are a library for their unit tests.
pb_library(pb_bench_parts SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/load/die.c ${CMAKE_CURRENT_SOURCE_DIR}/load/gap.c
           ${CMAKE_CURRENT_SOURCE_DIR}/load/hist.c ${CMAKE_CURRENT_SOURCE_DIR}/load/day/plan.c
           ${CMAKE_CURRENT_SOURCE_DIR}/load/mail.c ${CMAKE_CURRENT_SOURCE_DIR}/load/reply.c
           ${CMAKE_CURRENT_SOURCE_DIR}/load/server_stat.c LINK pb_base m)
add_executable(pb_bench_load load/main.c load/options.c load/run.c load/conn.c load/delivered.c load/steps.c load/socket.c
               load/day/command.c load/day/day.c load/day/inputs.c load/day/link.c load/day/no_secrecy.c load/day/scripts.c
               load/day/session.c)
pb_table(pb_bench_load bench/load/work work bench_work)
target_compile_options(pb_bench_load PRIVATE ${PB_WARNINGS} -Wmissing-prototypes)
target_link_libraries(pb_bench_load PRIVATE pb_bench_parts pb_boringssl)
add_executable(pb_bench_sink sink/main.c)
target_compile_options(pb_bench_sink PRIVATE ${PB_WARNINGS} -Wmissing-prototypes)
target_link_libraries(pb_bench_sink PRIVATE pb_bench_parts)

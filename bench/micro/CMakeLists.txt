# Micro-benchmarks (bench/MICRO.md): `micro` for the clock, `micro_count` for callgrind. A benchmark is one file: run/<name>.c.
pb_library(pb_micro DIRS bench/micro LINK pb_imap pb_verify pb_auth pb_backend pb_message pb_storage pb_replication pb_kv pb_rpc pb_base)
pb_table(pb_micro bench/micro/run micro_bench micro_bench)

add_executable(micro main/micro.c)
target_link_libraries(micro PRIVATE pb_micro)
target_compile_options(micro PRIVATE ${PB_WARNINGS})

if(NOT PB_SANITIZE)
  # The C library picks its string functions by the CPU; here they are ours, so that a copy costs the same everywhere. Fortified, they
  # would call each other for every word that they compare.
  add_executable(micro_count main/micro.c main/fixed.c)
  target_link_libraries(micro_count PRIVATE pb_micro)
  target_compile_options(micro_count PRIVATE ${PB_WARNINGS})
  set_source_files_properties(main/fixed.c PROPERTIES COMPILE_OPTIONS "-fno-builtin;-fno-tree-loop-distribute-patterns;-U_FORTIFY_SOURCE")
endif()

if(PB_TESTS)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME bench_micro_smoke COMMAND micro --smoke)
  set_tests_properties(bench_micro_smoke PROPERTIES LABELS quick TIMEOUT 120)
  # Counts the release build, which tests/run.sh makes beside this one.
  add_test(NAME bench_micro_check COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/bench/micro_check.py)
  add_test(NAME bench_growth COMMAND ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/bench/growth.py)
  set_tests_properties(bench_micro_check bench_growth PROPERTIES LABELS full TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
  set_tests_properties(bench_growth PROPERTIES LABELS long)
endif()

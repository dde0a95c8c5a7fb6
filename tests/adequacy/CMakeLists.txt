# The self-test of `tests/run.sh coverage` and `tests/run.sh mutants`.
if(PB_FUZZ OR PB_SANITIZE STREQUAL "thread")
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME adequacy_selftest COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/selftest.py)
set_tests_properties(adequacy_selftest PROPERTIES LABELS full TIMEOUT 600 SKIP_RETURN_CODE 77)

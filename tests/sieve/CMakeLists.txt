# The runner of .svtest scripts. The suite runs it over the scripts in this folder, of which some must fail.
if(PB_FUZZ OR PB_SANITIZE STREQUAL "thread")
  return()
endif()
add_executable(svtest svtest.cc suite.cc world.cc ${CMAKE_SOURCE_DIR}/frontend/smtp/syntax/smtp_path.c
               ${CMAKE_SOURCE_DIR}/frontend/smtp/syntax/smtp_words.c)
target_link_libraries(svtest PRIVATE pb_sieve pb_flags)
target_compile_options(svtest PRIVATE -Wall -Wextra)
add_test(NAME svtest_good COMMAND svtest ${CMAKE_CURRENT_SOURCE_DIR}/good)
add_test(NAME svtest_bad COMMAND svtest ${CMAKE_CURRENT_SOURCE_DIR}/bad)
add_test(NAME svtest_bad_totals COMMAND svtest ${CMAKE_CURRENT_SOURCE_DIR}/bad)
set_tests_properties(svtest_good svtest_bad svtest_bad_totals PROPERTIES LABELS quick TIMEOUT 60)
set_tests_properties(svtest_bad PROPERTIES WILL_FAIL ON)
set_tests_properties(svtest_bad_totals PROPERTIES PASS_REGULAR_EXPRESSION "all\\*\\* . 0 . 1 . 3 . 2 . 1 . 5 . 2 ")

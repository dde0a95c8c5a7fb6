# Applies the options of a row of pb_e2e, pb_cluster or pb_console to its test.
# TIMED: the test checks time limits (timing.py), so it runs alone and on the release program. Use it together with LONG.
# REAL_HASH: the test depends on the real cost or parameters of the password hash, or needs the program exactly as it is installed.
function(pb_row_options test timed real_hash)
  if(timed)
    set_property(TEST ${test} PROPERTY RUN_SERIAL TRUE)
    set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT PB_TIMED=1)
  endif()
  if(real_hash)
    set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT PB_REAL_HASH=1)
  endif()
endfunction()

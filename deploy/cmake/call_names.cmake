# pb_call_names(FILE): writes the names of the target's system calls by their numbers, as the initialisers of an array.
function(pb_call_names out)
  execute_process(COMMAND ${CMAKE_C_COMPILER} -E -dM -include sys/syscall.h -x c /dev/null OUTPUT_VARIABLE macros COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "define SYS_[a-z0-9_]+" calls "${macros}")
  list(SORT calls)
  list(TRANSFORM calls REPLACE "define SYS_(.+)" "#ifdef SYS_\\1\n[SYS_\\1] = \"\\1\",\n#endif\n")
  list(JOIN calls "" rows)
  file(CONFIGURE OUTPUT ${out} CONTENT "${rows}" @ONLY)
endfunction()

# Compiles a release in batches although it predates them. older.py passes this file as CMAKE_PROJECT_INCLUDE.
# The release's sources stay as they are, so older_batches.py keeps files with clashing names apart.
if(EXISTS ${CMAKE_SOURCE_DIR}/deploy/cmake/batches.cmake)
  return()
endif()
include(${CMAKE_CURRENT_LIST_DIR}/../../deploy/cmake/batches.cmake)
execute_process(COMMAND python3 -B ${CMAKE_CURRENT_LIST_DIR}/older_batches.py ${CMAKE_SOURCE_DIR}
  OUTPUT_FILE ${CMAKE_BINARY_DIR}/batch_numbers.cmake COMMAND_ERROR_IS_FATAL ANY)
include(${CMAKE_BINARY_DIR}/batch_numbers.cmake)

function(pb_older_batch target)
  pb_sources_batchable(${target} sources)
  set(numbers "")
  foreach(source ${sources})
    file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
    list(APPEND numbers ${batch_of_${path}})
    list(APPEND batch_${batch_of_${path}} ${source})
  endforeach()
  list(REMOVE_DUPLICATES numbers)
  foreach(number ${numbers})
    pb_batch_add(${target} ${batch_${number}})
  endforeach()
endfunction()

# A batch must be declared in the directory of its library, after all sources have been added. Wrapping add_library arranges that.
function(add_library target)
  _add_library(${target} ${ARGN})
  if("STATIC" IN_LIST ARGN AND target MATCHES "^pb_")
    cmake_language(EVAL CODE "cmake_language(DEFER CALL pb_older_batch ${target})")
  endif()
endfunction()

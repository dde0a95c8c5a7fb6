# Runs in each build: cmake -DOUT=FILE -P version.cmake. FILE changes only when the version does.
cmake_policy(VERSION 3.25)
execute_process(COMMAND bash ${CMAKE_CURRENT_LIST_DIR}/../scripts/version.sh
  OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(CONFIGURE OUTPUT ${OUT} CONTENT "/* generated: see proto/base/version.h */\nconst char version_full[] = \"@version@\";\n" @ONLY)

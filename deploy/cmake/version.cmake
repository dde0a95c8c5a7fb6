# Runs in each build: cmake -DOUT=FILE -P version.cmake. FILE changes only when the version does.
cmake_policy(VERSION 4.4)
execute_process(COMMAND bash ${CMAKE_CURRENT_LIST_DIR}/../scripts/version.sh
  OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
# The version has a fixed size and its own section, so that tests/runner/fingerprint.py can hash a program without it.
file(CONFIGURE OUTPUT ${OUT} CONTENT
  "/* generated: see proto/base/version.h */\n__attribute__((section(\".pb_version\"))) const char version_full[64] = \"@version@\";\n" @ONLY)

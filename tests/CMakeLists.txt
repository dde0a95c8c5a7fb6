find_package(GTest REQUIRED)

# Google Test's headers and the inline checks of AddressSanitizer were nearly half of a test's compile time. So the headers are compiled
# once, and the tests' own code is checked by calls.
add_library(pb_gtest_flags INTERFACE)
target_compile_options(pb_gtest_flags INTERFACE -Wall -Wextra -Wno-missing-field-initializers)
# No test throws or catches, and the cleanup code for exceptions is a large part of each test body.
target_compile_options(pb_gtest_flags INTERFACE -fno-exceptions)
# gcc takes the files of a batch for headers, in which it would warn of types from anonymous namespaces.
target_compile_options(pb_gtest_flags INTERFACE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
if(PB_SANITIZE STREQUAL "address" AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(pb_gtest_flags INTERFACE --param=asan-instrumentation-with-call-threshold=0)
endif()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/empty.cc CONTENT "")
add_library(pb_gtest_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/empty.cc)
target_link_libraries(pb_gtest_headers PRIVATE pb_flags pb_gtest_flags GTest::gtest)
target_precompile_headers(pb_gtest_headers PRIVATE
  <gtest/gtest.h> <algorithm> <chrono> <condition_variable> <deque> <filesystem> <fstream> <functional> <future> <list> <map> <mutex> <optional>
  <random> <set> <thread>)

# pb_gtest(TARGET): its sources are tests, or what tests share.
function(pb_gtest target)
  target_link_libraries(${target} PRIVATE pb_gtest_flags)
  if(NOT PB_FUZZ) # clang rejects a precompiled header that ccache has restored
    target_precompile_headers(${target} REUSE_FROM pb_gtest_headers)
  endif()
  pb_batch(${target})
endfunction()

# pb_fixture(NAME SOURCES path... LINK library...): a library of test code that several programs use. Paths start at the repository's root.
function(pb_fixture name)
  cmake_parse_arguments(A "" "" "SOURCES;LINK" ${ARGN})
  list(TRANSFORM A_SOURCES PREPEND ${CMAKE_SOURCE_DIR}/)
  add_library(${name} STATIC ${A_SOURCES})
  target_link_libraries(${name} PUBLIC pb_flags GTest::gtest ${A_LINK})
  target_compile_definitions(${name} PRIVATE PB_TEST_DATA="tests/data")
  pb_gtest(${name})
  set(fixture_sources ${fixture_sources} ${A_SOURCES} PARENT_SCOPE)
endfunction()
include(unit/fixtures.cmake)

# pb_sources_match(OUT REGEX SOURCE...): sets OUT to whether a line of one of the sources matches.
function(pb_sources_match out regex)
  set(${out} OFF PARENT_SCOPE)
  foreach(source ${ARGN})
    file(STRINGS ${source} lines REGEX "${regex}" LIMIT_COUNT 1)
    if(lines)
      set(${out} ON PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# The program that most suites with real processes test. It has the same objects as `pillarbox`, and a cheap password hash. Nothing installs it.
add_library(pb_cheap_hash OBJECT support/cheap_hash.c)
target_compile_options(pb_cheap_hash PRIVATE ${PB_WARNINGS})
target_link_libraries(pb_cheap_hash PUBLIC PkgConfig::ARGON2)
target_link_options(pb_cheap_hash INTERFACE LINKER:--wrap=argon2id_hash_encoded)
add_executable(pillarbox_test ${CMAKE_SOURCE_DIR}/deploy/program/main.c)
get_target_property(program_libraries pillarbox LINK_LIBRARIES)
target_link_libraries(pillarbox_test PRIVATE pb_cheap_hash ${program_libraries})
set_target_properties(pillarbox_test PROPERTIES OUTPUT_NAME pillarbox RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/program)
file(MAKE_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/program)
file(CREATE_LINK ../../program/pillarbox-ldap ${CMAKE_CURRENT_BINARY_DIR}/program/pillarbox-ldap SYMBOLIC)

# Starting `ctl` is much of the work of the suites with real processes. Without relocations and with fewer globals it costs half as much.
if(PB_SANITIZE STREQUAL "address" AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  add_library(pb_asan_globals OBJECT support/asan_globals.c)
  target_compile_options(pb_asan_globals PRIVATE ${PB_WARNINGS})
  foreach(program pillarbox pillarbox_test)
    target_sources(${program} PRIVATE $<TARGET_OBJECTS:pb_asan_globals>)
    target_link_options(${program} PRIVATE -no-pie LINKER:--wrap=__asan_register_globals,--wrap=__asan_unregister_globals)
  endforeach()
endif()

# One test program a folder of tests/unit, which mirrors the tree: tests/unit/storage/kv -> unit_storage_kv.
file(GLOB_RECURSE unit_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/*_test.cc)
set(unit_dirs "")
foreach(f ${unit_sources})
  get_filename_component(d ${f} DIRECTORY)
  list(APPEND unit_dirs ${d})
endforeach()
list(REMOVE_DUPLICATES unit_dirs)
foreach(d ${unit_dirs})
  file(RELATIVE_PATH rel ${CMAKE_CURRENT_SOURCE_DIR}/unit ${d})
  string(REPLACE "/" "_" name ${rel})
  file(GLOB srcs CONFIGURE_DEPENDS ${d}/*.cc)
  list(REMOVE_ITEM srcs ${fixture_sources})
  add_executable(unit_${name} ${srcs})
  # d/link.cmake names the libraries: set(LINK pb_base ...)
  set(LINK "")
  include(${d}/link.cmake)
  target_link_libraries(unit_${name} PRIVATE ${LINK} pb_flags GTest::gtest_main)
  target_compile_definitions(unit_${name} PRIVATE PB_TEST_DATA="tests/data")
  pb_gtest(unit_${name})
  # From the root, so that no path of this clone is compiled in: what another clone compiled serves this one.
  add_test(NAME unit_${name} COMMAND unit_${name} --gtest_filter=-*Timed*.* WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(unit_${name} PROPERTIES LABELS quick TIMEOUT 600)
  if(PB_SANITIZE STREQUAL "thread")
    set_tests_properties(unit_${name} PROPERTIES LABELS long TIMEOUT 600)
  endif()
  pb_sources_match(timed "^TEST[_FP]*\\([A-Za-z]*Timed|_ALSO_TIMED\\(" ${srcs})
  if(timed)
    add_test(NAME unit_${name}_timed COMMAND unit_${name} --gtest_filter=*Timed*.* WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(unit_${name}_timed PROPERTIES LABELS long TIMEOUT 600 RUN_SERIAL ON)
  endif()
endforeach()

foreach(sub sim sieve fuzz e2e console cluster kubernetes package tidy adequacy)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${sub}/CMakeLists.txt)
    add_subdirectory(${sub})
  endif()
endforeach()

if(NOT PB_FUZZ AND NOT PB_SANITIZE STREQUAL "thread")
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME runner_selftest COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/runner/selftest.py)
  set_tests_properties(runner_selftest PROPERTIES LABELS quick TIMEOUT 600)
endif()

# This test is in C, because the flag that it checks applies only to C.
add_executable(unit_union_init support/union_init.c)
target_link_libraries(unit_union_init PRIVATE pb_flags)
target_compile_options(unit_union_init PRIVATE ${PB_WARNINGS})
add_test(NAME unit_union_init COMMAND unit_union_init)
set_tests_properties(unit_union_init PROPERTIES LABELS quick TIMEOUT 60)

if(PB_SANITIZE STREQUAL "address" AND NOT PB_FUZZ)
  add_test(NAME backup_week COMMAND unit_storage_backup --gtest_filter=*ManyRuns*:EncryptedUnderFaults*)
  set_tests_properties(backup_week PROPERTIES LABELS long TIMEOUT 1200 ENVIRONMENT "PB_BACKUP_RUNS=10080;PB_SIM_SEEDS=30")
endif()
if(NOT PB_SANITIZE AND NOT PB_FUZZ)
  add_test(NAME backup_scale COMMAND unit_storage_backup --gtest_filter=LargeCluster*)
  set_tests_properties(backup_scale PROPERTIES LABELS long TIMEOUT 1200 ENVIRONMENT "PB_BACKUP_NODES=200;PB_BACKUP_RUNS=260")
endif()

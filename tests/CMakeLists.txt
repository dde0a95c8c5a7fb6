find_package(GTest REQUIRED)

# Google Test's headers and the inline checks of AddressSanitizer were nearly half of a test's compile time. So the headers are compiled
# once, and the tests' own code is checked by calls.
add_library(pb_gtest_flags INTERFACE)
target_compile_options(pb_gtest_flags INTERFACE -Wall -Wextra -Wno-missing-field-initializers)
if(PB_SANITIZE STREQUAL "address" AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  target_compile_options(pb_gtest_flags INTERFACE --param=asan-instrumentation-with-call-threshold=0)
endif()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/empty.cc CONTENT "")
add_library(pb_gtest_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/empty.cc)
target_link_libraries(pb_gtest_headers PRIVATE pb_flags pb_gtest_flags GTest::gtest)
target_precompile_headers(pb_gtest_headers PRIVATE
  <gtest/gtest.h> <algorithm> <chrono> <filesystem> <functional> <map> <mutex> <random> <set> <thread>)

# pb_gtest(TARGET): its sources are tests, or what tests share.
function(pb_gtest target)
  target_link_libraries(${target} PRIVATE pb_gtest_flags)
  target_precompile_headers(${target} REUSE_FROM pb_gtest_headers)
endfunction()

# Starting `ctl` is much of the work of the suites with real processes. Without relocations and with fewer globals it costs half as much.
if(PB_SANITIZE STREQUAL "address" AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  add_library(pb_asan_globals OBJECT support/asan_globals.c)
  target_compile_options(pb_asan_globals PRIVATE ${PB_WARNINGS})
  target_sources(pillarbox PRIVATE $<TARGET_OBJECTS:pb_asan_globals>)
  target_link_options(pillarbox PRIVATE -no-pie LINKER:--wrap=__asan_register_globals,--wrap=__asan_unregister_globals)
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
  add_executable(unit_${name} ${srcs})
  # d/link.cmake names the libraries: set(LINK pb_base ...)
  set(LINK "")
  include(${d}/link.cmake)
  target_link_libraries(unit_${name} PRIVATE ${LINK} pb_flags GTest::gtest_main)
  target_compile_definitions(unit_${name} PRIVATE PB_TEST_DATA="tests/data")
  pb_gtest(unit_${name})
  # From the root, so that no path of this clone is compiled in: what another clone compiled serves this one.
  add_test(NAME unit_${name} COMMAND unit_${name} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(unit_${name} PROPERTIES LABELS quick TIMEOUT 600)
  if(PB_SANITIZE STREQUAL "thread")
    set_tests_properties(unit_${name} PROPERTIES LABELS long TIMEOUT 600)
  endif()
endforeach()

foreach(sub sim sieve fuzz e2e console cluster kubernetes package tidy)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${sub}/CMakeLists.txt)
    add_subdirectory(${sub})
  endif()
endforeach()

# The helpers that show the tests' results.
if(NOT PB_FUZZ AND NOT PB_SANITIZE STREQUAL "thread")
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME support_selftest COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/support/selftest.py)
  set_tests_properties(support_selftest PROPERTIES LABELS quick TIMEOUT 120)
endif()

if(PB_SANITIZE STREQUAL "address" AND NOT PB_FUZZ)
  add_test(NAME backup_week COMMAND unit_storage_backup --gtest_filter=*ManyRuns*:EncryptedUnderFaults*)
  set_tests_properties(backup_week PROPERTIES LABELS long TIMEOUT 1200 ENVIRONMENT "PB_BACKUP_RUNS=10080;PB_SIM_SEEDS=30")
endif()

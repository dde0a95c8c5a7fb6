# Helpers for the tree: flags, libraries by folder, generated tables, third-party targets.
include_guard()
include(batches)

foreach(language C CXX)
  if(CMAKE_${language}_COMPILER_ID STREQUAL GNU AND CMAKE_${language}_COMPILER_VERSION VERSION_LESS 16)
    message(FATAL_ERROR "Pillarbox needs GCC 16 or newer, but ${CMAKE_${language}_COMPILER} is version ${CMAKE_${language}_COMPILER_VERSION}. "
      "Put a newer version first in PATH (see deploy/scripts/toolchain.sh), and remove ${CMAKE_BINARY_DIR}.")
  endif()
endforeach()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # No test uses C++ modules, and the scan would preprocess each file a second time.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
# Assertions stay on in release (deploy/docs/CONTRIBUTING.md); ours do not depend on NDEBUG.
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g")
if(CMAKE_C_COMPILER_ID STREQUAL GNU)
  # Tracking every assignment slows compilation. Without it a debugger shows fewer variables, but the code, lines and types are the same.
  string(APPEND CMAKE_C_FLAGS_RELWITHDEBINFO " -fno-var-tracking-assignments -gno-statement-frontiers")
endif()
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g")
set(CMAKE_C_FLAGS_DEBUG "-O1 -g")
# C++ is tests only: unoptimised, they compile in a quarter of the time.
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")

find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE}) # or it keeps nothing that has a precompiled header
endif()

add_library(pb_flags INTERFACE)
target_include_directories(pb_flags INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/gen)
target_compile_definitions(pb_flags INTERFACE _GNU_SOURCE PB_RELEASE="${PROJECT_VERSION}")
target_compile_options(pb_flags INTERFACE -fno-omit-frame-pointer -fstack-protector-strong -fno-strict-aliasing)
# Replicas must compute the same on every processor. On arm64 char is unsigned, and a * b + c is rounded once.
target_compile_options(pb_flags INTERFACE -fsigned-char -ffp-contract=off)
# Without this flag, the initializer {0} of GCC clears only the first member of a union.
target_compile_options(pb_flags INTERFACE $<$<COMPILE_LANG_AND_ID:C,GNU>:-fzero-init-padding-bits=unions>)
set(PB_WARNINGS -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Wswitch-enum -Wvla -Wformat=2 -Wno-missing-field-initializers)
list(APPEND PB_WARNINGS $<$<C_COMPILER_ID:Clang>:-Wno-c2y-extensions>) # clang reports each use of __COUNTER__ as an extension.
if(PB_BATCHES) # In a batch, a local variable may have the name of another file's static variable. The test tidy_sources checks each file alone.
  list(TRANSFORM PB_WARNINGS REPLACE "^-Wshadow$" "$<$<C_COMPILER_ID:GNU>:-Wshadow=local>")
endif()
if(PB_WERROR)
  list(APPEND PB_WARNINGS -Werror)
endif()
if(PB_SANITIZE STREQUAL "address")
  set(san -fsanitize=address,undefined -fno-sanitize-recover=undefined)
  set(san_compile -fsanitize=address $<$<COMPILE_LANGUAGE:C>:-fsanitize=undefined> $<$<COMPILE_LANGUAGE:C>:-fno-sanitize-recover=undefined>)
elseif(PB_SANITIZE STREQUAL "thread")
  set(san -fsanitize=thread)
  set(san_compile ${san})
endif()
if(PB_SANITIZE)
  if(CMAKE_C_COMPILER_ID STREQUAL GNU)
    list(APPEND PB_WARNINGS -Wno-maybe-uninitialized) # gcc's analysis is wrong about instrumented code; clang has none
  endif()
  # C++ is tests only, and the checks for undefined behaviour cost it a fifth of its compile time.
  # Their reports need only line numbers; the preset dev is the one for a debugger.
  target_compile_options(pb_flags INTERFACE ${san_compile} -g1)
  target_link_options(pb_flags INTERFACE ${san})
  # mold links the hundred test programs faster, but Debian 13's mold cannot read the linker scripts of GCC 16.
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=mold PB_MOLD_LINKS)
  if(PB_MOLD_LINKS)
    target_link_options(pb_flags INTERFACE -fuse-ld=mold)
  endif()
  target_compile_definitions(pb_flags INTERFACE PB_SANITIZE_${PB_SANITIZE})
endif()
if(PB_FUZZ)
  target_compile_options(pb_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(NOT PB_SANITIZE) # the sanitizers see more than these do
  target_compile_options(pb_flags INTERFACE $<$<COMPILE_LANGUAGE:C>:-fstack-clash-protection> $<$<COMPILE_LANGUAGE:C>:-U_FORTIFY_SOURCE>
    $<$<COMPILE_LANGUAGE:C>:-D_FORTIFY_SOURCE=2>)
  # Else gcc counts on a guard of 64 KiB there, and a large frame could step over the one page below a fiber's stack.
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64 AND CMAKE_C_COMPILER_ID STREQUAL GNU)
    target_compile_options(pb_flags INTERFACE $<$<COMPILE_LANGUAGE:C>:--param=stack-clash-protection-guard-size=12>)
  endif()
endif()
target_link_options(pb_flags INTERFACE -Wl,-z,relro,-z,now -Wl,--build-id)
# Logs name source files by their paths in the repository. With CCACHE_BASEDIR the compiler gets paths relative to the build.
file(RELATIVE_PATH root_from_build ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
string(REGEX REPLACE "/$" "" root_from_build "${root_from_build}")
foreach(root ${CMAKE_SOURCE_DIR} ${root_from_build})
  target_compile_options(pb_flags INTERFACE $<$<COMPILE_LANGUAGE:C>:-fmacro-prefix-map=${root}/=>)
endforeach()

# The version follows each commit, and is in this one object (proto/base/version.h).
set(version_c ${CMAKE_BINARY_DIR}/gen/version.c)
add_custom_target(pb_version_source BYPRODUCTS ${version_c} COMMENT "Reading the version" VERBATIM
  COMMAND ${CMAKE_COMMAND} -DOUT=${version_c} -P ${CMAKE_CURRENT_LIST_DIR}/version.cmake)
add_library(pb_version OBJECT ${version_c})
add_dependencies(pb_version pb_version_source)

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c)
pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
# Earlier versions of raft lose acknowledged entries. After 0.22.1, upstream changed which side frees the entries' memory.
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft>=0.22 raft<=0.22.1)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(LZ4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(ARGON2 REQUIRED IMPORTED_TARGET libargon2)
pkg_check_modules(IDN2 REQUIRED IMPORTED_TARGET libidn2)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
find_library(NNG_ARCHIVE libnng.a REQUIRED) # linked in, because proto/rpc patches it and gives it a TLS engine
find_library(LMDB_ARCHIVE liblmdb.a HINTS ${LMDB_LIBRARY_DIRS} REQUIRED) # linked in, because storage/kv/lmdb_page.h knows its private layout
set_target_properties(PkgConfig::LMDB PROPERTIES INTERFACE_LINK_LIBRARIES ${LMDB_ARCHIVE})
find_library(CRYPT_LIBRARY crypt REQUIRED)
find_package(BZip2 REQUIRED) # Debian 12 has no pkg-config file for it

# Debian 12 has raft 0.22 only as a backport. It is linked in there, so that the program runs on a machine without backports.
cmake_host_system_information(RESULT PB_SUITE QUERY DISTRIB_VERSION_CODENAME)
if(PB_SUITE STREQUAL "bookworm")
  find_library(RAFT_ARCHIVE libraft.a HINTS ${RAFT_LIBRARY_DIRS} REQUIRED)
  set_target_properties(PkgConfig::RAFT PROPERTIES INTERFACE_LINK_LIBRARIES ${RAFT_ARCHIVE})
endif()

# BoringSSL: Debian keeps it out of the default paths so that it cannot meet OpenSSL. Never load both.
add_library(pb_boringssl INTERFACE)
if(BORINGSSL_ROOT)
  set(bssl_inc ${BORINGSSL_ROOT}/include)
  set(bssl_lib ${BORINGSSL_ROOT}/lib)
else()
  set(bssl_inc ${CMAKE_SYSROOT}/usr/include/android)
  set(bssl_lib /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}/android)
endif()
find_library(BORINGSSL_SSL ssl PATHS ${bssl_lib} NO_DEFAULT_PATH REQUIRED)
find_library(BORINGSSL_CRYPTO crypto PATHS ${bssl_lib} NO_DEFAULT_PATH REQUIRED)
target_include_directories(pb_boringssl SYSTEM INTERFACE ${bssl_inc})
target_link_libraries(pb_boringssl INTERFACE ${BORINGSSL_SSL} ${BORINGSSL_CRYPTO})
if(BORINGSSL_SSL MATCHES "\\.a$") # BoringSSL is written in C++, and a static archive does not name its runtime library.
  target_link_libraries(pb_boringssl INTERFACE stdc++)
endif()
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON) # the installed program must find it too
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
# Some linkers store that folder as RPATH by default. Unlike RUNPATH, RPATH takes precedence over LD_LIBRARY_PATH.
target_link_options(pb_boringssl INTERFACE -Wl,--enable-new-dtags)

# pb_library(NAME DIR... [LINK libs]): a static library of the .c files of the folders (not below them).
function(pb_library name)
  cmake_parse_arguments(A "" "" "DIRS;LINK;SOURCES" ${ARGN})
  set(srcs ${A_SOURCES})
  foreach(d ${A_DIRS})
    file(GLOB s CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${d}/*.c)
    list(APPEND srcs ${s})
  endforeach()
  add_library(${name} STATIC ${srcs})
  target_link_libraries(${name} PUBLIC pb_flags ${A_LINK})
  target_compile_options(${name} PRIVATE ${PB_WARNINGS} $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes>)
  cmake_language(EVAL CODE "cmake_language(DEFER CALL pb_batch ${name})") # after pb_table has added its files
endfunction()

# pb_table(TARGET DIR TYPE PREFIX [TABLE]): every DIR/x.c must define `const struct TYPE PREFIX_x`; the generated file in the
# build tree makes `const struct TYPE *const PREFIX_table[]`, NULL-terminated and sorted by file name, from the folder.
# A file without its descriptor fails to link.
function(pb_table target dir type prefix)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
  list(SORT files)
  set(decl "")
  set(rows "")
  foreach(f ${files})
    get_filename_component(n ${f} NAME_WE)
    string(APPEND decl "extern const struct ${type} ${prefix}_${n};\n")
    string(APPEND rows "    &${prefix}_${n},\n")
  endforeach()
  set(out ${CMAKE_BINARY_DIR}/gen/${dir}/${prefix}_table.c)
  file(CONFIGURE OUTPUT ${out} CONTENT
    "/* generated from ${dir} */\n#include <stddef.h>\nstruct ${type};\n${decl}extern const struct ${type} *const ${prefix}_table[];\nconst struct ${type} *const ${prefix}_table[] = {\n${rows}    NULL,\n};\n" @ONLY)
  target_sources(${target} PRIVATE ${files} ${out})
endfunction()

# pb_proto(TARGET files...): protobuf-c code of proto/schema/*.proto in the build tree, included as "proto/schema/x.pb-c.h".
function(pb_proto name)
  set(srcs "")
  foreach(p ${ARGN})
    get_filename_component(n ${p} NAME_WE)
    set(c ${CMAKE_BINARY_DIR}/gen/proto/schema/${n}.pb-c.c)
    set(h ${CMAKE_BINARY_DIR}/gen/proto/schema/${n}.pb-c.h)
    add_custom_command(OUTPUT ${c} ${h}
      COMMAND protoc-c --c_out=${CMAKE_BINARY_DIR}/gen -I${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/proto/schema/${n}.proto
      DEPENDS ${CMAKE_SOURCE_DIR}/proto/schema/${n}.proto)
    list(APPEND srcs ${c})
  endforeach()
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/gen)
  add_library(${name} STATIC ${srcs})
  target_link_libraries(${name} PUBLIC pb_flags PkgConfig::PROTOBUF_C)
endfunction()

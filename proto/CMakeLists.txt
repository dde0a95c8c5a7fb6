pb_library(pb_base DIRS proto/base LINK Threads::Threads)
file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/proto/schema/*.proto)
pb_proto(pb_schema ${schemas})
pb_library(pb_message DIRS proto/message LINK pb_base PkgConfig::UTF8PROC PkgConfig::IDN2)
pb_library(pb_pack DIRS proto/pack LINK pb_base pb_message PkgConfig::ZSTD PkgConfig::LZ4)
# Each dictionary becomes a list of its bytes, which dictionary.c includes.
file(GLOB dictionaries CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/proto/pack/dictionary/*.dict)
foreach(dictionary ${dictionaries})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dictionary})
  file(READ ${CMAKE_SOURCE_DIR}/${dictionary} bytes HEX)
  string(REGEX REPLACE "(..)" "0x\\1,\n" bytes ${bytes})
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/${dictionary}.inc CONTENT "${bytes}")
endforeach()
pb_library(pb_tls DIRS proto/tls LINK pb_base pb_boringssl)
pb_library(pb_encryption DIRS proto/encryption LINK pb_base pb_boringssl)
pb_library(pb_rpc DIRS proto/rpc proto/rpc/links proto/rpc/transport proto/rpc/tls proto/cluster proto/mail proto/settings LINK pb_base pb_message pb_schema pb_tls ${NNG_ARCHIVE})
# These calls within libnng go through nng_patch.c, nng_dial.c and nng_tasks.c in rpc/transport. The linker reads libnng, which refers to them
# and to the TLS engine, after pb_rpc, so they are asked for by name.
foreach(symbol nng_stream_send nng_stream_recv nni_aio_begin nni_task_abort nni_posix_pfd_init nni_resolv_ip nni_plat_ncpu
        nni_task_dispatch epoll_wait)
  target_link_options(pb_rpc INTERFACE LINKER:--wrap=${symbol},--undefined=__wrap_${symbol})
endforeach()
target_link_options(pb_rpc INTERFACE LINKER:--undefined=nng_tls_engine_init_mbed)

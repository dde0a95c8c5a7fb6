pb_library(pb_net DIRS frontend/net LINK pb_base pb_tls PkgConfig::LIBURING Threads::Threads)

# Each part above net defines its library in its own folder, in the order of the allowed edges.
foreach(part backend imap_syntax limits auth dns source verify sign mail sieve sieve_host http s3 external abuse filter report route acme autoconfig proxy imap smtp pop3 managesieve health relay)
  add_subdirectory(${part})
endforeach()

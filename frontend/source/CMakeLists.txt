pb_library(pb_source DIRS frontend/source LINK pb_imap_syntax pb_external pb_dns pb_backend pb_net)

pb_library(pb_imap_syntax DIRS frontend/imap_syntax LINK pb_backend pb_message)

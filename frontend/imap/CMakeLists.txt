# Commands, FETCH items and STATUS items are found in their folders: adding one is adding a file.
pb_library(pb_imap DIRS frontend/imap frontend/imap/append frontend/imap/content frontend/imap/copy frontend/imap/mailboxes frontend/imap/notify
           frontend/imap/search frontend/imap/selected frontend/imap/session frontend/imap/sieve frontend/imap/sort
           LINK pb_imap_syntax pb_sieve_host pb_sieve pb_mail pb_proxy pb_auth pb_limits pb_backend pb_net pb_message PkgConfig::ZLIB)
pb_table(pb_imap frontend/imap/cmd imap_cmd imap_cmd)
pb_table(pb_imap frontend/imap/fetch imap_fetch_item imap_fetch)
pb_table(pb_imap frontend/imap/status imap_status_item imap_status)

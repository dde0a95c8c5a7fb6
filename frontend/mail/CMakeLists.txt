pb_library(pb_mail DIRS frontend/mail frontend/mail/journal frontend/mail/queued frontend/mail/screen frontend/mail/spool LINK pb_sign pb_backend pb_net pb_message pb_rpc pb_schema pb_base)

pb_library(pb_smtp DIRS frontend/smtp frontend/smtp/syntax frontend/smtp/envelope frontend/smtp/session frontend/smtp/checks frontend/smtp/message
           LINK pb_sieve_host pb_filter pb_report pb_abuse pb_verify pb_mail pb_sign pb_auth pb_limits pb_backend pb_net pb_message pb_rpc pb_schema pb_base)
pb_table(pb_smtp frontend/smtp/cmd smtp_command smtp_command)
# Unit tests replace functions across the boundary of this file, so it must be an object of its own.
set_source_files_properties(session/smtp_refusals.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

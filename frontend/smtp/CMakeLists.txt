pb_library(pb_smtp DIRS frontend/smtp LINK pb_scripts pb_filter pb_report pb_guard pb_verify pb_mail pb_sign pb_session pb_net pb_message pb_rpc pb_schema pb_base)
pb_table(pb_smtp frontend/smtp/cmd smtp_command smtp_command)

pb_library(pb_verify DIRS frontend/verify frontend/verify/spf frontend/verify/dkim frontend/verify/dmarc LINK pb_dns pb_message pb_boringssl)

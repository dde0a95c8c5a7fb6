pb_library(pb_session DIRS frontend/session LINK pb_net pb_message pb_pack pb_rpc pb_schema pb_boringssl PkgConfig::ARGON2 ${CRYPT_LIBRARY})

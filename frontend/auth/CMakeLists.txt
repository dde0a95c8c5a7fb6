pb_library(pb_auth DIRS frontend/auth LINK pb_external pb_source pb_limits pb_backend pb_boringssl PkgConfig::ARGON2 ${CRYPT_LIBRARY})

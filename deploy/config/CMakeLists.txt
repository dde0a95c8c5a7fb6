pb_library(pb_config DIRS deploy/config LINK pb_base PkgConfig::YAML)
pb_library(pb_connections DIRS deploy/config/connections LINK pb_config pb_rpc pb_http pb_route pb_backend pb_s3 pb_storage)

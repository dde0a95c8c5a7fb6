pb_library(pb_config DIRS deploy/config LINK pb_base PkgConfig::YAML)
pb_library(pb_config_parts DIRS deploy/config/parts LINK pb_config pb_rpc pb_http pb_autoconfig pb_zone pb_report pb_route pb_backend)

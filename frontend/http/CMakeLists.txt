# A library of its own, since pillarbox-ldap must not link BoringSSL.
pb_library(pb_http_request SOURCES http_body.c http_field.c http_request.c LINK pb_base)
pb_library(pb_http SOURCES http_client.c http_json.c http_pool.c http_response.c http_server.c http_url.c http_xml.c
           LINK pb_http_request pb_dns PkgConfig::JANSSON)

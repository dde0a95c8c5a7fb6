/* What frontends and storage agree on about TLS counts, beside their messages (proto/schema/tls_report.proto). */
#ifndef PROTO_RPC_TLS_REPORT_H
#define PROTO_RPC_TLS_REPORT_H

#define TLS_REPORT_DAY_MS 86400000u
#define TLS_REPORT_BATCH_MAX 100 /* counts of one OpTlsCount */

#endif /* PROTO_RPC_TLS_REPORT_H */

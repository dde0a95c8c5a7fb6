/* The counters of frontend/net, process-wide. */
#pragma once

#include <stdbool.h>

#include "proto/base/metrics.h"

extern struct metric net_metric_connections;
extern struct metric net_metric_accepted;
extern struct metric net_metric_refused;
extern struct metric net_metric_evicted;
extern struct metric net_metric_buffer_bytes;
extern struct metric net_metric_buffer_budget;
extern struct metric net_metric_proxy_client;
extern struct metric net_metric_proxy_local;
extern struct metric net_metric_proxy_bad;
extern struct metric net_metric_proxy_untrusted;
extern struct metric net_metric_tls_handshakes;
extern struct metric net_metric_tls_failures;
extern struct metric net_metric_bytes_in;
extern struct metric net_metric_bytes_out;
extern struct metric net_metric_fibers;
extern struct metric net_metric_backend_io_uring;
extern struct metric net_metric_backend_epoll;

/* Exports zeros from the start. */
void net_metrics_register(void);

/* Lets one caller a minute log what may happen at every connection. *io_last_ms starts as 0; any thread. */
bool net_log_due(uint64_t *io_last_ms, uint64_t now_ms);

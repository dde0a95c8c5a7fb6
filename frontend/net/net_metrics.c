#include "frontend/net/net_metrics.h"

#include <stddef.h>

#define LOG_EVERY_MS 60000

#define DEFINE(var, kind, metric_name, metric_help, metric_labels)                                                     \
    struct metric var = {kind, metric_name, metric_help, metric_labels, 0, 0, 0, {0}, NULL, 0};                        \
    METRIC_LIST(var)

DEFINE(net_metric_connections, METRIC_TYPE_GAUGE, "pillarbox_connections", "Number of open client connections.", NULL);
DEFINE(net_metric_accepted, METRIC_TYPE_COUNTER, "pillarbox_connections_accepted_total",
       "Number of client connections accepted.", NULL);
DEFINE(net_metric_refused, METRIC_TYPE_COUNTER, "pillarbox_connections_refused_total",
       "Number of client connections refused because a limit was reached.", NULL);
DEFINE(
    net_metric_evicted, METRIC_TYPE_COUNTER, "pillarbox_connections_evicted_total",
    "Number of client connections closed because the client stopped reading, was the slowest when memory was low, or "
    "had been idle longest when an HTTP listener was full.",
    NULL);
DEFINE(net_metric_buffer_bytes, METRIC_TYPE_GAUGE, "pillarbox_connection_buffer_bytes",
       "Memory used by connections for downloads, uploads and output that is waiting to be sent.", NULL);
DEFINE(net_metric_buffer_budget, METRIC_TYPE_GAUGE, "pillarbox_connection_buffer_budget_bytes",
       "Memory limit for the buffers of all connections (frontend.buffer_budget).", NULL);
DEFINE(net_metric_proxy_client, METRIC_TYPE_COUNTER, "pillarbox_proxy_connections_total",
       "Number of connections to the PROXY protocol ports for load balancers, by result.", "result=\"client\"");
DEFINE(net_metric_proxy_local, METRIC_TYPE_COUNTER, "pillarbox_proxy_connections_total",
       "Number of connections to the PROXY protocol ports for load balancers, by result.", "result=\"local\"");
DEFINE(net_metric_proxy_bad, METRIC_TYPE_COUNTER, "pillarbox_proxy_connections_total",
       "Number of connections to the PROXY protocol ports for load balancers, by result.", "result=\"bad\"");
DEFINE(net_metric_proxy_untrusted, METRIC_TYPE_COUNTER, "pillarbox_proxy_connections_total",
       "Number of connections to the PROXY protocol ports for load balancers, by result.", "result=\"stranger\"");
DEFINE(net_metric_tls_handshakes, METRIC_TYPE_COUNTER, "pillarbox_tls_handshakes_total",
       "Number of completed TLS handshakes.", NULL);
DEFINE(net_metric_tls_failures, METRIC_TYPE_COUNTER, "pillarbox_tls_failures_total",
       "Number of TLS handshakes and sessions that failed.", NULL);
DEFINE(net_metric_bytes_in, METRIC_TYPE_COUNTER, "pillarbox_bytes_in_total", "Bytes received from clients.", NULL);
DEFINE(net_metric_bytes_out, METRIC_TYPE_COUNTER, "pillarbox_bytes_out_total", "Bytes sent to clients.", NULL);
DEFINE(net_metric_fibers, METRIC_TYPE_GAUGE, "pillarbox_fibers",
       "Number of running fibers (coroutines). Each client command in progress runs in one fiber.", NULL);
DEFINE(net_metric_backend_io_uring, METRIC_TYPE_GAUGE, "pillarbox_io_backend",
       "1 for the I/O backend in use (io_uring or epoll).", "backend=\"io_uring\"");
DEFINE(net_metric_backend_epoll, METRIC_TYPE_GAUGE, "pillarbox_io_backend",
       "1 for the I/O backend in use (io_uring or epoll).", "backend=\"epoll\"");

void net_metrics_register(void)
{
    struct metric *const all[] = {
        &net_metric_connections,    &net_metric_accepted,         &net_metric_refused,         &net_metric_evicted,
        &net_metric_tls_handshakes, &net_metric_tls_failures,     &net_metric_bytes_in,        &net_metric_bytes_out,
        &net_metric_fibers,         &net_metric_backend_io_uring, &net_metric_backend_epoll,   &net_metric_proxy_client,
        &net_metric_proxy_local,    &net_metric_proxy_bad,        &net_metric_proxy_untrusted, &net_metric_buffer_bytes,
        &net_metric_buffer_budget,
    };
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        metric_register(all[i]);
    }
}

bool net_log_due(uint64_t *io_last_ms, uint64_t now_ms)
{
    uint64_t last = __atomic_load_n(io_last_ms, __ATOMIC_RELAXED);
    if (last != 0 && now_ms < last + LOG_EVERY_MS) {
        return false;
    }
    __atomic_store_n(io_last_ms, now_ms, __ATOMIC_RELAXED);
    return true;
}

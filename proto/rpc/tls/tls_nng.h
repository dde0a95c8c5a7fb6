/* BoringSSL as libnng's TLS engine, for one connection that we dial. It follows the rules of tls.h, with the
 * certificate and the CAs that are in use when the connection is made.
 *
 * Threads: one thread calls these functions; nng's threads run the connection. */
#pragma once

#include <nng/nng.h>

#include "proto/rpc/tls/tls.h"

struct rpc_tls_nng;

/* Gives a dialer of tls+tcp:// the TLS for one dial. ERR_NOMEM. */
MUST_CHECK enum err rpc_tls_nng_open(const struct rpc_tls *tls, nng_dialer dialer, struct rpc_tls_nng **out);
/* After the dialer was closed. Waits until nng has freed the connection, and appends to `failure` why TLS failed, if it
 * did. fd: the socket of a dial that failed, from which the peer's alert is read; or -1. */
void rpc_tls_nng_close(struct rpc_tls_nng *t, int fd, struct buf *failure);

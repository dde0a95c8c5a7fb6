/* One connection's TLS on its non-blocking socket, for stream.c. BoringSSL's types stay in tls*.c.
 *
 * Threads: one at a time (the stream's mutex). Small stacks suffice. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "proto/rpc/tls/tls.h"

struct rpc_tls_session;

/* The descriptor stays the caller's and must stay open. accepted: we are the server. ERR_NOMEM. */
MUST_CHECK enum err rpc_tls_session_new(const struct rpc_tls *tls, int fd, bool accepted, struct rpc_tls_session **out);
void rpc_tls_session_free(struct rpc_tls_session *t);

/* OK: done, the peer has proved itself (to a client: as far as it can see; the server may still refuse). ERR_TIMEOUT:
 * goes on when the socket is readable or writable. ERR_TLS, ERR_CLOSED: over. */
MUST_CHECK enum err rpc_tls_session_handshake(struct rpc_tls_session *t);
/* Who the peer is, once the handshake is done. */
enum rpc_caller rpc_tls_session_peer(const struct rpc_tls_session *t);
/* The subject of the peer's certificate (RFC 2253), cut to n bytes with its NUL. */
void rpc_tls_session_subject(const struct rpc_tls_session *t, char *out, size_t n);
/* As read and write on the socket, after the handshake: errno is EAGAIN, or EPROTO for a failure of TLS. Less than n
 * may be written; what was refused with EAGAIN must be offered again, with at least as many bytes. more: the caller
 * writes again at once, so the kernel may wait with its last packet. */
ssize_t rpc_tls_session_read(struct rpc_tls_session *t, void *p, size_t n);
ssize_t rpc_tls_session_write(struct rpc_tls_session *t, const void *p, size_t n, bool more);
/* Whether the last read has itself emptied the socket, and has left nothing in a buffer. */
bool rpc_tls_session_is_drained(const struct rpc_tls_session *t);
/* Why it failed; NULL when TLS did not. */
const char *rpc_tls_session_failure(const struct rpc_tls_session *t);

/* Frames over one tcp or ipc connection, on a wire of wire.h: the old one, unless rpc_stream_offer says otherwise.
 *
 * A reply names its request by the tag on the old wire, and by the backtrace with SP. The backtrace is in the header of
 * the nng_msg, as with nng's raw sockets.
 *
 * With TLS (rpc_stream_secure) all of this travels inside it, after the handshake: a peer that fails in that sees no
 * greeting.
 *
 * Threads: one I/O thread runs the stream; sending, pausing and shutting from any. */
#pragma once

#include "proto/rpc/tls/tls.h"
#include "proto/rpc/transport/nng_common.h"
#include "proto/rpc/transport/socket.h"
#include "proto/rpc/transport/wire.h"

struct rpc_stream;

/* All on the I/O thread, from rpc_stream_run; on_sent also from rpc_stream_send. */
struct rpc_stream_ops {
    /* The peer's greeting came: frames may follow. May be NULL. */
    void (*on_open)(void *user);
    /* The message is the callee's. */
    void (*on_frame)(void *user, uint64_t tag, nng_msg *m);
    /* n frames were handed to the kernel. May be NULL. */
    void (*on_sent)(void *user, uint32_t n);
};

/* Takes fd when OK. The poller's events for the stream carry `source`. ERR_NOMEM. */
MUST_CHECK enum err rpc_stream_open(int fd, struct rpc_poller *poller, void *source, const struct rpc_stream_ops *ops,
                                    void *user, struct rpc_stream **out);
/* Before the first run and before any other thread knows the stream. accepted: the peer dialed us. The failure's text
 * is good until rpc_stream_free; NULL: TLS did not fail. ERR_NOMEM. */
MUST_CHECK enum err rpc_stream_secure(struct rpc_stream *s, const struct rpc_tls *tls, bool accepted);
const char *rpc_stream_tls_failure(struct rpc_stream *s);
/* Before the first run of an accepted stream. It then waits for the peer's greeting, and answers on the peer's wire:
 * `sp` or the old one. Nothing may be sent before on_open. */
void rpc_stream_offer(struct rpc_stream *s, struct rpc_wire sp);
/* What the stream speaks. After on_open, on the I/O thread. */
enum rpc_protocol rpc_stream_protocol(const struct rpc_stream *s);
/* Static text on what the peer sent that ended the connection, or NULL. On the I/O thread. */
const char *rpc_stream_violation(const struct rpc_stream *s);
/* Who the peer is. After on_open, on the I/O thread. */
enum rpc_caller rpc_stream_peer(const struct rpc_stream *s);
/* The subject of the peer's certificate, cut to fit; nothing is written without TLS. From on_open on. */
void rpc_stream_subject(struct rpc_stream *s, char *out, size_t n);
/* Call before the first send: rpc_stream_send then gives ERR_OVERLOAD when more bytes than this would wait. */
void rpc_stream_limit(struct rpc_stream *s, size_t queued_bytes_max);
/* Closes. Nobody uses the stream any more. */
void rpc_stream_free(struct rpc_stream *s);
/* Reads, delivers and writes what is possible now. False: the connection has ended. */
bool rpc_stream_run(struct rpc_stream *s, struct rpc_poll_event event);

/* Takes m when OK. ERR_CLOSED; ERR_OVERLOAD when queued_max frames wait already (0: no bound), or as rpc_stream_limit
 * says; ERR_NOMEM. */
MUST_CHECK enum err rpc_stream_send(struct rpc_stream *s, uint64_t tag, nng_msg *m, uint32_t queued_max);
/* The same, but a small frame may wait for rpc_stream_flush, so that many frames are one write. */
MUST_CHECK enum err rpc_stream_send_corked(struct rpc_stream *s, uint64_t tag, nng_msg *m, uint32_t queued_max);
void rpc_stream_flush(struct rpc_stream *s);
/* No further on_frame after the one that runs, until resumed: the peer's writes push back. */
void rpc_stream_pause(struct rpc_stream *s);
void rpc_stream_resume(struct rpc_stream *s);
/* True while frames wait to be written. */
bool rpc_stream_sending(struct rpc_stream *s);
/* Ends the connection: rpc_stream_run will say so. */
void rpc_stream_shut(struct rpc_stream *s);

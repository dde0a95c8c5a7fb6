/* A TCP connection that we open, with or without TLS. It belongs to the loop of the fiber that opened it, and one fiber
 * at a time may wait in it. One that is opened by a thread without a loop blocks that thread, and receives only while a
 * call waits.
 *
 * Calls that wait fail with ERR_TIMEOUT, with ERR_CLOSED (refused, reset, or ended by the server), ERR_TLS, ERR_NOMEM,
 * or ERR_SHUTDOWN after dial_cancel. dial_failure then has words for it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "frontend/net/tls_client.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/slice.h"

#define DIAL_IN_BYTES_MAX (128 * 1024)

struct dial;

/* ERR_NOMEM. Without a loop also ERR_IO: the process has too many open files. */
MUST_CHECK enum err dial_new(struct dial **out);
/* Closes at once, and drops what was not flushed. No fiber may wait in it. NULL is fine. */
void dial_free(struct dial *d);
/* Once. source: the address to come from; with AF_UNSPEC, or NULL, the system chooses. */
MUST_CHECK enum err dial_connect(struct dial *d, const struct sockaddr_storage *to,
                                 const struct sockaddr_storage *source, uint64_t timeout_ms);
/* The handshake. Input that was not consumed is dropped first (RFC 3207, 4.2). The verdict is set in every case. */
MUST_CHECK enum err dial_start_tls(struct dial *d, struct tls_client *client, const struct tls_peer *peer,
                                   uint64_t timeout_ms, enum tls_verdict *out_verdict);
/* "TLSv1.3 TLS_AES_128_GCM_SHA256"; "" without TLS. */
const char *dial_tls_description(const struct dial *d);

/* Copies the bytes, and never waits. Nothing leaves before dial_flush. */
MUST_CHECK enum err dial_write(struct dial *d, struct slice bytes);
/* Waits until the kernel has all that was written. */
MUST_CHECK enum err dial_flush(struct dial *d, uint64_t timeout_ms);

/* Input that dial_read has brought and that is not consumed; valid until the next call. */
struct slice dial_peek(const struct dial *d);
void dial_consume(struct dial *d, size_t n);
/* Waits until dial_peek has more. What arrived before the connection broke can still be read. ERR_LIMIT: it has
 * DIAL_IN_BYTES_MAX already. */
MUST_CHECK enum err dial_read(struct dial *d, uint64_t timeout_ms);
/* The connection is open and has no input: it can be used again after a pause. */
bool dial_quiet(struct dial *d);

/* --- without a fiber; none of these waits --- */
/* From now on fn is called, on the loop's stack, when bytes have arrived or left or the connection has ended. */
void dial_watch(struct dial *d, void (*fn)(void *user), void *user);
/* The kernel does not have all of the last dial_send yet. */
bool dial_sending(const struct dial *d);
/* Copies the bytes and begins to send them. Not while dial_sending. */
MUST_CHECK enum err dial_send(struct dial *d, struct slice bytes);
/* Appends up to bytes_max of the input that has arrived, maybe none. ERR_CLOSED: all was taken, and no more comes. */
MUST_CHECK enum err dial_take(struct dial *d, size_t bytes_max, struct buf *out);
/* Tells the server that nothing more is sent. Not while dial_sending. */
void dial_finish(struct dial *d);
/* Gives back the blocks of empty buffers. Not while dial_sending. */
void dial_shrink(struct dial *d);
/* Lets dial_free reset the connection, so that the kernel drops what it has not delivered. */
void dial_abandon(struct dial *d);

/* Ends the wait of the fiber that is in it, and all later ones. From the loop's thread. */
void dial_cancel(struct dial *d);
/* Why the last call failed: "Connection refused". */
const char *dial_failure(const struct dial *d);
/* The local address of the connection. It is 0.0.0.0 if the kernel does not tell it. */
struct sockaddr_storage dial_own_address(const struct dial *d);

/* One client connection: plaintext or TLS bytes in and out, buffers, timeouts. Owned by its loop; every call comes from
 * that loop's thread. The protocol sees plain bytes only.
 *
 * Life: accept -> proto->open -> (bytes arrive -> a fiber runs proto->input until it returns) ... -> proto->close ->
 * freed. At most one fiber runs for a connection at a time: while one runs, further input is only buffered. When
 * proto->input returns without having consumed all, it is called again when more bytes arrive; it returns with nothing
 * pending to become idle. Idle connections hold no fiber and give their buffers back. The input buffer is bounded
 * (in_bytes_max): when it is full reading stops until something is consumed. */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

struct conn;
struct loop;
struct tls_context;

/* What wakes an idle session besides input. */
enum conn_event {
    CONN_EVENT_TIMEOUT, /* the idle timeout set by conn_set_idle_ms passed */
    CONN_EVENT_NOTIFY,  /* conn_notify was called (a mailbox changed) */
    CONN_EVENT_DRAIN    /* the process is shutting down: say BYE/421 and close */
};

/* A protocol, e.g. IMAP. The session lies in the connection's memory (zeroed). All callbacks but close run on a fiber.
 */
struct conn_proto {
    const char *name; /* "imap", "submission": metrics and logs */
    const char *alpn; /* "imap", "pop3", "smtp" or NULL */
    size_t session_bytes;
    size_t in_bytes_max; /* unread input a client may have queued */
    uint64_t idle_ms;    /* initial idle timeout (before login) */
    /* Greets. An error closes the connection after what was written is flushed. */
    enum err (*open)(struct conn *c, void *session);
    /* There is unread input. ERR_CLOSED or any error closes after flushing. */
    enum err (*input)(struct conn *c, void *session);
    /* May write and may close; OK keeps the connection. */
    enum err (*event)(struct conn *c, void *session, enum conn_event ev);
    /* Frees what the session owns. Not on a fiber: must not block. Called exactly once, after the last fiber has
     * returned. */
    void (*close)(struct conn *c, void *session);
    /* Comes before close, on a fiber, when conn_want_gone is on: the client has gone or was cut off, and the session
     * gives back what it must block for. */
    void (*gone)(struct conn *c, void *session);
};

struct loop *conn_loop(struct conn *c);
/* Listener's user pointer (listener_config.user): the protocol's shared server object. */
void *conn_user(struct conn *c);
const struct conn_proto *conn_proto(const struct conn *c);
uint64_t conn_id(const struct conn *c); /* unique in the process, for logs */

/* The client's address as text without port ("192.0.2.1", "2001:db8::1"); valid as long as the connection. */
const char *conn_peer_ip(const struct conn *c);
const struct sockaddr_storage *conn_peer_addr(const struct conn *c);

/* From now on the client is at this address, as a trusted server in front of us says. Limits by address count it there:
 * ERR_LIMIT when that address has its share of connections, and then nothing has changed. ERR_NOMEM. */
MUST_CHECK enum err conn_set_peer(struct conn *c, const struct sockaddr_storage *peer);

/* --- input --- */
/* Buffered unread bytes; the view is valid until the next conn_* call on this connection. */
struct slice conn_peek(struct conn *c);
void conn_consume(struct conn *c, size_t n);
/* Blocks the fiber until at least one more byte is buffered than there was at the call. ERR_TIMEOUT after timeout_ms,
 * ERR_CLOSED at end of file or reset, ERR_LIMIT when the buffer is full, ERR_SHUTDOWN when draining forces it. Clients
 * that make a fiber wait have a share of the loop's fibers: when it is taken the one that has been silent for the
 * longest meets ERR_TIMEOUT early. A session that waits long returns from its callback instead. */
MUST_CHECK enum err conn_read(struct conn *c, uint64_t timeout_ms);

/* --- memory --- */
enum conn_transfer { CONN_DOWNLOAD, CONN_UPLOAD };
/* After a login: the connection counts in these two shares of the server's budget. tenant 0: the user has none. */
void conn_set_user(struct conn *c, uint64_t user, uint64_t tenant);
/* Before a command moves mail: blocks until the budget and the shares have room for it. ERR_OVERLOAD: an upload has
 * waited for seconds, others need the fiber, or the connection is gone. */
MUST_CHECK enum err conn_reserve(struct conn *c, enum conn_transfer transfer);
/* After conn_reserve, before each call that may bring 1 MiB of mail. It does not block, and says no unless most of the
 * budget and of the shares is free. */
bool conn_reserve_large(struct conn *c);
/* After the command, if it has reserved. The fiber's end does that too. */
void conn_release(struct conn *c);

/* --- output --- */
/* Queues bytes (copied). Blocks the fiber while more than the high-water mark is unsent (the client's socket gives the
 * back-pressure); ERR_CLOSED when the peer is gone or too slow (slow-client eviction, by write_stall_ms, or earlier
 * when fibers or memory are short and nobody has been slower). Output leaves when the fiber blocks or returns, so that
 * many small writes are one send. Also yields (fiber.h). */
MUST_CHECK enum err conn_write(struct conn *c, const void *p, size_t n);
MUST_CHECK enum err conn_write_slice(struct conn *c, struct slice s);
MUST_CHECK enum err conn_write_str(struct conn *c, const char *z);
MUST_CHECK __attribute__((format(printf, 2, 3))) enum err conn_printf(struct conn *c, const char *fmt, ...);
/* Blocks the fiber until the kernel has taken all output. Fails as conn_write does. */
MUST_CHECK enum err conn_flush(struct conn *c);
/* Queued bytes that the kernel has not taken yet. */
size_t conn_unsent(const struct conn *c);
/* The client has taken no output for half of the time after which it is evicted. */
bool conn_stalled(const struct conn *c);
/* Cuts off a client that takes its output too slowly. */
void conn_evict(struct conn *c);

/* --- TLS --- */
bool conn_is_tls(const struct conn *c);
/* True when the listener has a TLS context and the connection is still plaintext. */
bool conn_can_starttls(const struct conn *c);
/* After the protocol's positive reply was written: flushes it, DISCARDS all pipelined plaintext input (RFC 3207, 4.2;
 * returns ERR_PROTOCOL and the caller must close, if there was any), handshakes. ERR_TLS on failure: close without a
 * word. */
MUST_CHECK enum err conn_starttls(struct conn *c);
/* "TLSv1.3 TLS_AES_128_GCM_SHA256", "" on plaintext. */
const char *conn_tls_description(const struct conn *c);

/* --- life --- */
void conn_set_idle_ms(struct conn *c, uint64_t idle_ms);
/* Slows the client down: blocks the fiber for so long, or less when others need it. */
void conn_pause(struct conn *c, uint64_t ms);
/* Whether proto->gone is called when the client has gone. */
void conn_want_gone(struct conn *c, bool wanted);

/* For other threads: a handle may outlive its connection, and the functions on it are thread-safe. */
struct conn_handle;
struct conn_handle *conn_handle_ref(struct conn *c); /* on the loop's thread; NULL when memory is out */
void conn_handle_unref(struct conn_handle *h);
/* Wakes the session: its event(NOTIFY) runs soon, once for several calls. */
void conn_notify(struct conn_handle *h);
/* The first call drains the session: its client hears why as soon as no command runs. The second cuts the connection.
 */
void conn_end(struct conn_handle *h);
/* False once the session is gone. */
bool conn_handle_alive(struct conn_handle *h);
/* To those who hold a handle the session is gone from now on. For a connection that outlives its login: a new login
 * gets a new handle. On the loop's thread. */
void conn_handle_detach(struct conn *c);

/* The connection was joined to a server (conn_splice.h): the running callback must consume no more input. */
bool conn_spliced(const struct conn *c);

/* Close after queued output is sent; takes effect when the callback returns. */
void conn_close(struct conn *c);
bool conn_draining(const struct conn *c);
/* It drains because of conn_end, not with the process. */
bool conn_ended(const struct conn *c);
/* Nothing can be said or heard any more: a long command need not go on. */
bool conn_gone(const struct conn *c);
/* Returns true if the peer has closed its side, and all its data has been consumed. The peer may still be reading.
 * This call invalidates the result of an earlier conn_peek. */
bool conn_input_ended(struct conn *c);

/* RPC server: requests on one or more URLs (tcp, ipc, at most one inproc), and change hints to subscribers.
 *
 * Threads: `on_request` runs on the I/O thread of the streams, or, over inproc, on the thread that calls or one that
 * replies; it must only hand over (to the volume's inbox, to a reader), under no lock that a replying thread may hold.
 * Whoever finishes the request calls rpc_request_reply from any thread, exactly once, with no lock held that on_request
 * takes. Requests with the handler are bounded by `contexts`: over streams reading stops there and the socket pushes
 * back; over inproc the rest waits in line (inproc.h), as many as its clients have in flight. Malformed frames are
 * answered ERR_CORRUPT here. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/queue.h"
#include "proto/rpc/tls/tls.h"
#include "proto/rpc/transport/frame.h"
#include "proto/rpc/transport/peer.h"

struct rpc_server;

struct rpc_request {
    struct queue_node node; /* for the receiver's queues */
    struct rpc_head head;
    enum rpc_caller caller;
    const struct rpc_peer *peer; /* NULL within the process */
    struct slice meta;           /* valid until the reply */
    struct slice attach;
    uint64_t deadline_ms; /* monotonic: arrival + budget */
    bool carries_large;   /* its connection could carry a large reply (frame.h) */
    bool wants_large;     /* the handler's: the request asks for one */
    void *user;           /* the handler's */
    struct rpc_server *server;
    /* The handler may set it. It is called once, on the thread that replies, before the reply is sent. */
    void (*on_reply)(void *user, const struct rpc_request *r, enum err status);
    void *on_reply_user;
    /* The handler may record for on_reply how long it took to execute a read, and the size of the reply. */
    uint32_t read_us;
    uint32_t reply_bytes;
    bool is_background; /* The handler sets this if other requests should get the CPU first. */
    enum err refusal;   /* the handler's: the answer to a write, unless it was carried out before */
};

/* A folder for the unix sockets `rpc` and `events`, which its group may use too. */
struct rpc_socket_folder {
    const char *path; /* NULL or "": none */
    enum rpc_caller caller;
};

/* A unix socket for calls, which only the server's own user may use. */
struct rpc_socket_file {
    const char *path; /* NULL or "": none */
    enum rpc_caller caller;
};

/* If a full disk keeps a unix socket from being created, the server starts without it and creates it later. */
struct rpc_server_config {
    const char *const *urls; /* two of inproc are ERR_INVAL */
    size_t n_urls;
    const char *const *pub_urls; /* hints */
    size_t n_pub_urls;
    uint32_t contexts; /* for all streams together, and as many for inproc. Default 1024 */
    void *user;
    void (*on_request)(void *user, struct rpc_request *r);
    const struct rpc_tls *tls; /* for tcp:// of both kinds, outlives the server; NULL: plain */
    uint32_t greeting_ms;      /* time limit for TLS and greeting of a new connection. Default 5,000 */
    const struct rpc_socket_folder *folders;
    size_t n_folders;
    const struct rpc_socket_file *files;
    size_t n_files;
    /* If true, subscribers can limit their hints to the accounts that they watch (hint_filter.h). The request handler
     * must then call rpc_server_watch for each request that carries a subscriber's token. */
    bool filters_hints;
};

MUST_CHECK enum err rpc_server_open(const struct rpc_server_config *cfg, struct rpc_server **out, struct buf *why);
/* No request arrives after it returns: newcomers are answered ERR_UNAVAILABLE. Outstanding requests must still be
 * replied to, and the replies are delivered until rpc_server_close, which waits for them. */
void rpc_server_stop(struct rpc_server *s);
void rpc_server_close(struct rpc_server *s);

/* Sends the reply and frees the request. status and hint go to the head; meta, attach and attach2 (may be empty) are
 * copied into the message, one after the other. */
void rpc_request_reply(struct rpc_request *r, enum err status, uint64_t hint, struct slice meta, struct slice attach);
/* To build a reply without a copy: gives room for meta and attach (<= RPC_FRAME_BYTES_MAX) in the message itself.
 * ERR_NOMEM, ERR_LIMIT. */
MUST_CHECK enum err rpc_request_reply_begin(struct rpc_request *r, size_t bytes, uint8_t **out_p);
/* The first meta_bytes of the room are meta, the next attach_bytes the attachment. Frees the request. */
void rpc_request_reply_end(struct rpc_request *r, enum err status, uint64_t hint, size_t meta_bytes,
                           size_t attach_bytes);

/* Between the two calls the calling thread's replies and hints for other processes are gathered, and leave in one write
 * a connection. Those of other threads leave at once. One thread of a server may use this. */
void rpc_server_cork(struct rpc_server *s);
void rpc_server_uncork(struct rpc_server *s);

/* Thread-safe. A slow subscriber loses hints (that is why they carry sequence numbers). */
void rpc_server_publish(struct rpc_server *s, const struct rpc_hint *h);
/* Limits the hints of the subscriber that has `token` to the accounts that it has registered, and registers `n`
 * accounts for it (hint_filter.h). Call it before the accounts' MODSEQs are read. It is thread-safe. */
void rpc_server_watch(struct rpc_server *s, uint64_t token, const uint64_t *accounts, size_t n);

/* Shared by the server's files: requests and their replies (server_request.c), calls and hints within the process
 * (inproc.h), tcp and ipc (server_stream.c). */
#pragma once

#include <pthread.h>

#include "proto/rpc/server.h"
#include "proto/rpc/transport/nng_common.h"

struct inproc_port;
struct stream_server;

/* A request on its way through the handler. Streams and inproc embed it in structs of their own. */
struct server_request {
    struct rpc_request req; /* first */
    nng_msg *msg;           /* while it is handled */
    nng_msg *reply;         /* between reply_begin and reply_end */
    void (*send)(struct server_request *r,
                 nng_msg *m); /* takes m; NULL: nothing to send (out of memory). Ends the request. */
};

struct rpc_server {
    struct rpc_server_config cfg; /* its url arrays are not kept */
    uint32_t contexts;
    pthread_rwlock_t gate; /* on_request runs with it read-locked; stop takes it to write `stopped` */
    bool stopped;          /* atomic */
    uint32_t outstanding;  /* atomic: requests with the handler */

    /* inproc */
    struct inproc_port *port;  /* NULL: no inproc url */
    struct inproc_port *hints; /* the same */

    struct stream_server *streams; /* NULL: no tcp or ipc url */
};

/* Decodes r->msg and hands it to the handler, or refuses it. `send` is called sooner or later, maybe before it returns.
 */
void server_request_run(struct server_request *r);

/* --- server_stream.c --- errno */
#define IPC_SCHEME "ipc://"

struct server_listener {
    const char *url;
    bool pub;
    enum rpc_caller unix_caller;
    bool for_group; /* The unix socket's group may connect too. */
};

MUST_CHECK int server_stream_listen(struct rpc_server *srv, struct server_listener listener);
/* Once, after the last server_stream_listen. */
MUST_CHECK int server_stream_start(struct rpc_server *srv);
void server_stream_publish(struct rpc_server *srv, const struct rpc_hint *h);
void server_stream_watch(struct stream_server *ss, uint64_t token, const uint64_t *accounts, size_t n);
void server_stream_cork(struct stream_server *ss);
void server_stream_uncork(struct stream_server *ss);
bool server_stream_sending(struct rpc_server *srv);
void server_stream_close(struct rpc_server *srv);

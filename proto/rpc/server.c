#include "proto/rpc/server_internal.h"

#include <limits.h>
#include <stdio.h>

#include <time.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/rpc/inproc.h"
#include "proto/rpc/transport/stream.h"

#define CONTEXTS_DEFAULT 1024
#define CLOSE_WAIT_MS 500 /* for replies that are being sent */

/* --- life --- */

static enum err port_take(struct rpc_server *srv, const char *url, struct inproc_port **io_port)
{
    struct inproc_port *p = NULL;
    if (*io_port != NULL) {
        return ERR_INVAL;
    }
    TRY(inproc_port_get(url, &p));
    enum err e = inproc_port_bind(p, srv);
    if (e != OK) {
        inproc_port_put(p);
        return e;
    }
    *io_port = p;
    return OK;
}

static void port_give(struct inproc_port *p)
{
    if (p != NULL) {
        inproc_port_unbind(p);
        inproc_port_put(p);
    }
}

static enum err inproc_listen(struct rpc_server *srv, const char *url, struct inproc_port **io_port, struct buf *why)
{
    enum err e = port_take(srv, url, io_port);
    if (e != OK && why != NULL && buf_printf(why, "listen %s: %s", url, err_text(e)) != OK) {
        buf_reset(why);
    }
    return e;
}

static enum err stream_listen(struct rpc_server *srv, struct server_listener listener, struct buf *why)
{
    const int error = server_stream_listen(srv, listener);
    if (error != 0) {
        return rpc_socket_error(error, "listen", listener.url, why);
    }
    return OK;
}

static enum err listen_one(struct rpc_server *srv, const char *url, bool pub, struct buf *why)
{
    if (!rpc_url_is_inproc(url)) {
        return stream_listen(srv, (struct server_listener){url, pub, RPC_CALLER_LOCAL}, why);
    }
    return inproc_listen(srv, url, pub ? &srv->hints : &srv->port, why);
}

static enum err listen_at_file(struct rpc_server *srv, const struct rpc_socket_file *file, struct buf *why)
{
    char url[PATH_MAX];
    if (slice_str(file->path).n == 0) {
        return OK;
    }
    (void)snprintf(url, sizeof(url), IPC_SCHEME "%s", file->path);
    return stream_listen(srv, (struct server_listener){.url = url, .unix_caller = file->caller}, why);
}

static enum err listen_in_folder(struct rpc_server *srv, const struct rpc_socket_folder *folder, const char *name,
                                 struct buf *why)
{
    char url[PATH_MAX];
    if (slice_str(folder->path).n == 0) {
        return OK;
    }
    (void)snprintf(url, sizeof(url), IPC_SCHEME "%s/%s", folder->path, name); /* no socket has a path that is cut */
    const struct server_listener listener = {
        .url = url, .pub = strcmp(name, "events") == 0, .unix_caller = folder->caller, .for_group = true};
    return stream_listen(srv, listener, why);
}

static enum err listen_all(struct rpc_server *srv, const struct rpc_server_config *cfg, struct buf *why)
{
    for (size_t i = 0; i < cfg->n_pub_urls; i++) {
        TRY(listen_one(srv, cfg->pub_urls[i], true, why));
    }
    for (size_t i = 0; i < cfg->n_files; i++) {
        TRY(listen_at_file(srv, &cfg->files[i], why));
    }
    for (size_t i = 0; i < cfg->n_urls; i++) {
        TRY(listen_one(srv, cfg->urls[i], false, why));
    }
    for (size_t i = 0; i < cfg->n_folders; i++) {
        TRY(listen_in_folder(srv, &cfg->folders[i], "events", why));
        TRY(listen_in_folder(srv, &cfg->folders[i], "rpc", why));
    }
    if (server_stream_start(srv) != 0) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err rpc_server_open(const struct rpc_server_config *cfg, struct rpc_server **out, struct buf *why)
{
    ASSERT(cfg->on_request != NULL);
    struct rpc_server *srv = mem_zalloc(sizeof(*srv));
    TRY_ALLOC(srv);
    srv->cfg = *cfg;
    srv->contexts = cfg->contexts;
    if (srv->contexts == 0) {
        srv->contexts = CONTEXTS_DEFAULT;
    }
    (void)pthread_rwlock_init(&srv->gate, NULL);
    enum err e = listen_all(srv, cfg, why);
    if (e != OK) {
        rpc_server_close(srv);
        return e;
    }
    *out = srv;
    return OK;
}

void rpc_server_stop(struct rpc_server *srv)
{
    /* Before the lock, so that new requests cannot keep it taken for ever. */
    __atomic_store_n(&srv->stopped, true, __ATOMIC_RELAXED);
    (void)pthread_rwlock_wrlock(&srv->gate);
    (void)pthread_rwlock_unlock(&srv->gate);
}

static void pause_ms(long ms)
{
    struct timespec ts = {0, ms * 1000000L};
    (void)nanosleep(&ts, NULL);
}

void rpc_server_close(struct rpc_server *srv)
{
    if (srv == NULL) {
        return;
    }
    rpc_server_stop(srv);
    while (__atomic_load_n(&srv->outstanding, __ATOMIC_ACQUIRE) != 0) {
        pause_ms(1);
    }
    for (int i = 0; i < CLOSE_WAIT_MS && server_stream_sending(srv); i++) {
        pause_ms(1);
    }
    port_give(srv->port);
    server_stream_close(srv);
    port_give(srv->hints);
    (void)pthread_rwlock_destroy(&srv->gate);
    mem_free(srv);
}

void rpc_server_publish(struct rpc_server *srv, const struct rpc_hint *h)
{
    if (srv->streams != NULL) {
        server_stream_publish(srv, h);
    }
    if (srv->hints != NULL) {
        inproc_port_publish(srv->hints, h);
    }
}

void rpc_server_watch(struct rpc_server *srv, uint64_t token, const uint64_t *accounts, size_t n)
{
    if (srv->streams != NULL) {
        server_stream_watch(srv->streams, token, accounts, n);
    }
}

void rpc_server_cork(struct rpc_server *srv)
{
    if (srv->streams != NULL) {
        server_stream_cork(srv->streams);
    }
}

void rpc_server_uncork(struct rpc_server *srv)
{
    if (srv->streams != NULL) {
        server_stream_uncork(srv->streams);
    }
}

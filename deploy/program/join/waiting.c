#include "deploy/program/join/waiting.h"

#include <pthread.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/rpc/server.h"
#include "storage/directory/nodes.h"
#include "storage/mailbox/pb.h"
#include "storage/node/local/node_dir.h"

#define MESSAGE_BYTES_MAX (16 * 1024)

struct waiting {
    const struct config *cfg;
    struct cluster_addresses self;
    struct rpc_server *server;
    pthread_mutex_t lock; /* what follows */
    struct join_plan plan;
    bool first;
    struct u128 cluster;
    struct node_id node;
    struct survey_callers callers;
};

enum join_disk waiting_disk(const char *data_dir)
{
    const bool filled = node_dir_is_filled(data_dir); /* first: a restore ends with the identity */
    struct node_identity id;
    SCOPED_BUF(quiet, 1024);
    if (node_dir_read(data_dir, &id, &quiet) != ERR_NOTFOUND) {
        return JOIN_DISK_MEMBER;
    }
    if (filled) {
        return JOIN_DISK_UNFINISHED;
    }
    return JOIN_DISK_EMPTY;
}

/* --- answers; with the lock held --- */

static void caller_note(struct survey_callers *c, const char *rpc)
{
    if (rpc[0] == '\0' || dir_node_address_check(rpc) != OK || c->n == SURVEY_CALLERS_MAX) {
        return;
    }
    for (size_t i = 0; i < c->n; i++) {
        if (strcmp(c->rpc[i], rpc) == 0) {
            return;
        }
    }
    snprintf(c->rpc[c->n++], sizeof(c->rpc[0]), "%s", rpc);
}

/* A restore or an operator may write to the directory at any time, so each answer looks at it. */
static enum err answer_pack(struct waiting *w, struct buf *out)
{
    static const Pb__NodeWaiting__State states[JOIN_MEMBER + 1] = {[JOIN_EMPTY] = PB__NODE_WAITING__STATE__EMPTY,
                                                                   [JOIN_JOINING] = PB__NODE_WAITING__STATE__JOINING,
                                                                   [JOIN_RESTORING] =
                                                                       PB__NODE_WAITING__STATE__RESTORING,
                                                                   [JOIN_FOREIGN] = PB__NODE_WAITING__STATE__FOREIGN};
    Pb__ReadMapResult answer = PB__READ_MAP_RESULT__INIT;
    Pb__NodeWaiting self = PB__NODE_WAITING__INIT;
    self.state = states[join_own_state(&w->plan, waiting_disk(w->cfg->data_dir))];
    self.rpc = w->self.rpc;
    self.run = pb_bytes(slice_make(w->plan.run.b, sizeof(w->plan.run.b)));
    self.first = w->first;
    answer.waiting = &self;
    if (self.state == PB__NODE_WAITING__STATE__FOREIGN) {
        answer.cluster_id = pb_bytes(slice_make(w->cluster.b, sizeof(w->cluster.b)));
        answer.node = w->node.v;
    }
    return pb_pack(&answer.base, out);
}

/* --- requests --- */

static enum err request_answer(struct waiting *w, const struct rpc_request *r, struct buf *out)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, MESSAGE_BYTES_MAX);
    if (r->head.method != METHOD_MAP) {
        return ERR_UNAVAILABLE;
    }
    TRY(pb_unpack(&pb__read_map__descriptor, r->meta, &arena, &message));
    const Pb__ReadMap *request = (const Pb__ReadMap *)(const void *)message;
    if (!request->survey) {
        return ERR_UNAVAILABLE;
    }
    (void)pthread_mutex_lock(&w->lock);
    if (r->caller == RPC_CALLER_NODE || r->caller == RPC_CALLER_OPERATOR || r->caller >= RPC_CALLER_CAS) {
        caller_note(&w->callers, request->member_rpc);
    }
    enum err e = answer_pack(w, out);
    (void)pthread_mutex_unlock(&w->lock);
    return e;
}

static void request_take(void *user, struct rpc_request *r)
{
    SCOPED_BUF(meta, MESSAGE_BYTES_MAX);
    enum err e = request_answer(user, r, &meta);
    rpc_request_reply(r, e, 0, buf_slice(&meta), slice_str(""));
}

/* --- life --- */

static enum err waiting_listen(struct waiting *w, const struct rpc_tls *tls, struct buf *why)
{
    char copy[1024];
    const char *urls[STORAGE_URLS_MAX];
    const size_t n = storage_urls_split(w->cfg->storage_listen, copy, sizeof(copy), urls);
    const struct rpc_server_config cfg = {.urls = urls, .n_urls = n, .user = w, .on_request = request_take, .tls = tls};
    TRY(cluster_addresses(w->cfg, &w->self));
    return rpc_server_open(&cfg, &w->server, why);
}

enum err waiting_open(const struct config *c, const struct rpc_tls *tls, const struct join_plan *plan,
                      const struct join_survey *last, struct waiting **out, struct buf *why)
{
    struct waiting *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->cfg = c;
    (void)pthread_mutex_init(&w->lock, NULL);
    waiting_update(w, plan, last);
    enum err e = waiting_listen(w, tls, why);
    if (e != OK) {
        waiting_close(w);
        return e;
    }
    *out = w;
    return OK;
}

void waiting_close(struct waiting *w)
{
    if (w == NULL) {
        return;
    }
    rpc_server_close(w->server);
    (void)pthread_mutex_destroy(&w->lock);
    mem_free(w);
}

void waiting_update(struct waiting *w, const struct join_plan *plan, const struct join_survey *last)
{
    (void)pthread_mutex_lock(&w->lock);
    w->plan = *plan;
    w->first = last->first;
    w->cluster = last->cluster;
    w->node = last->node;
    (void)pthread_mutex_unlock(&w->lock);
}

void waiting_callers(struct waiting *w, struct survey_callers *out)
{
    (void)pthread_mutex_lock(&w->lock);
    *out = w->callers;
    (void)pthread_mutex_unlock(&w->lock);
}

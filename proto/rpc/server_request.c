/* A request and its reply, whatever the transport. */
#include <pthread.h>
#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/rpc/server_internal.h"

#define FAILURE_LOG_SLOTS 64
#define FAILURE_LOG_PAUSE_MS 60000

static void reply_head(const struct server_request *r, enum err status, uint64_t hint, size_t meta_n, size_t attach_n,
                       uint8_t *out)
{
    struct rpc_head h = r->req.head;
    h.reply = true;
    h.status = status;
    h.hint = hint;
    h.budget_ms = 0;
    h.meta_bytes = (uint32_t)meta_n;
    h.attach_bytes = (uint32_t)attach_n;
    rpc_head_encode(&h, out);
}

/* Returns true at most once a minute for each origin, and for at most FAILURE_LOG_SLOTS origins in that time. */
static bool reply_failure_is_due(struct err_origin origin)
{
    static pthread_mutex_t slots_lock = PTHREAD_MUTEX_INITIALIZER;
    static struct failure_slot {
        struct err_origin origin;
        uint64_t until_ms;
    } slots[FAILURE_LOG_SLOTS];
    const uint64_t now_ms = clock_mono_ms(clock_system());
    struct failure_slot *vacant = NULL;
    (void)pthread_mutex_lock(&slots_lock);
    for (size_t i = 0; i < FAILURE_LOG_SLOTS; i++) {
        if (now_ms >= slots[i].until_ms) {
            vacant = &slots[i];
        } else if (slots[i].origin.file == origin.file && slots[i].origin.line == origin.line) {
            vacant = NULL;
            break;
        }
    }
    if (vacant != NULL) {
        *vacant = (struct failure_slot){origin, now_ms + FAILURE_LOG_PAUSE_MS};
    }
    (void)pthread_mutex_unlock(&slots_lock);
    return vacant != NULL;
}

/* A reply carries only the error's number, so the origin is logged here. */
static void reply_failure_log(const struct rpc_request *req, enum err status)
{
    if (reply_failure_is_due(err_origin_of(status))) {
        log_warn("rpc.failed", "an RPC request was answered with an error", LOG_U64("method", req->head.method),
                 LOG_U64("shard", req->head.shard.v), LOG_ERR(status));
    }
}

static void reply_announce(struct rpc_request *req, enum err status)
{
    if (err_has_origin(status)) {
        reply_failure_log(req, status);
    }
    if (req->on_reply != NULL) {
        req->on_reply(req->on_reply_user, req, status);
    }
}

/* A reply that is only a head is written into the request's message: a refusal needs no memory. */
static void reply_bare(struct server_request *r, enum err status, uint64_t hint)
{
    nng_msg *m = r->msg;
    r->msg = NULL;
    (void)nng_msg_chop(m, nng_msg_len(m) - RPC_HEAD_BYTES);
    reply_head(r, status, hint, 0, 0, nng_msg_body(m));
    r->send(r, m);
}

enum err rpc_request_reply_begin(struct rpc_request *req, size_t bytes, uint8_t **out_p)
{
    struct server_request *r = (struct server_request *)req;
    ASSERT(r->reply == NULL);
    const bool is_large = req->carries_large && req->wants_large;
    if (bytes > RPC_LARGE_REPLY_BYTES_MAX - RPC_HEAD_BYTES ||
        (!is_large && bytes > RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES)) {
        return ERR_LIMIT;
    }
    if (nng_msg_alloc(&r->reply, RPC_HEAD_BYTES + bytes) != 0) {
        r->reply = NULL;
        return ERR_NOMEM;
    }
    *out_p = (uint8_t *)nng_msg_body(r->reply) + RPC_HEAD_BYTES;
    return OK;
}

void rpc_request_reply_end(struct rpc_request *req, enum err status, uint64_t hint, size_t meta_bytes,
                           size_t attach_bytes)
{
    struct server_request *r = (struct server_request *)req;
    nng_msg *m = r->reply;
    size_t bytes = RPC_HEAD_BYTES + meta_bytes + attach_bytes;
    ASSERT(m != NULL && bytes <= nng_msg_len(m));
    reply_announce(req, status);
    r->reply = NULL;
    (void)nng_msg_chop(m, nng_msg_len(m) - bytes);
    reply_head(r, status, hint, meta_bytes, attach_bytes, nng_msg_body(m));
    nng_msg_free(r->msg);
    r->msg = NULL;
    struct rpc_server *srv = req->server;
    r->send(r, m);
    (void)__atomic_sub_fetch(&srv->outstanding, 1, __ATOMIC_ACQ_REL);
}

void rpc_request_reply(struct rpc_request *req, enum err status, uint64_t hint, struct slice meta, struct slice attach)
{
    struct rpc_server *srv = req->server;
    uint8_t *p;
    size_t n = meta.n + attach.n;
    enum err e = ERR_LIMIT;
    if (n > 0 && meta.n <= RPC_FRAME_BYTES_MAX) {
        e = rpc_request_reply_begin(req, n, &p);
    }
    if (e != OK) {
        reply_announce(req, status);
        reply_bare((struct server_request *)req, n > 0 ? e : status, hint);
        (void)__atomic_sub_fetch(&srv->outstanding, 1, __ATOMIC_ACQ_REL);
        return;
    }
    if (meta.n > 0) {
        memcpy(p, meta.p, meta.n);
    }
    if (attach.n > 0) {
        memcpy(p + meta.n, attach.p, attach.n);
    }
    rpc_request_reply_end(req, status, hint, meta.n, attach.n);
}

/* Copies the part of the head that identifies the request: the id lets the caller find the call that this refusal
 * belongs to. */
static void request_refuse_corrupt(struct server_request *r)
{
    nng_msg *m = r->msg;
    memset(&r->req.head, 0, sizeof(r->req.head));
    if (nng_msg_len(m) < RPC_HEAD_BYTES) {
        nng_msg_free(m);
        r->msg = NULL;
        struct rpc_head h;
        memset(&h, 0, sizeof(h));
        h.reply = true;
        h.status = ERR_HERE(ERR_CORRUPT);
        r->send(r, rpc_nng_msg(&h, slice_make(NULL, 0), slice_make(NULL, 0)));
        return;
    }
    const uint8_t *p = nng_msg_body(m);
    r->req.head.method = get_le16(p + 6);
    memcpy(r->req.head.request_id.b, p + 16, 16);
    reply_bare(r, ERR_HERE(ERR_CORRUPT), 0);
}

void server_request_run(struct server_request *r)
{
    struct rpc_request *q = &r->req;
    struct rpc_server *srv = q->server;
    if (rpc_frame_decode(slice_make(nng_msg_body(r->msg), nng_msg_len(r->msg)), &q->head, &q->meta, &q->attach) != OK ||
        q->head.reply) {
        request_refuse_corrupt(r);
        return;
    }
    q->deadline_ms = clock_mono_ms(clock_system()) + q->head.budget_ms;
    q->wants_large = false;
    q->user = NULL;
    q->on_reply = NULL;
    q->read_us = 0;
    q->reply_bytes = 0;
    q->is_background = false;
    (void)pthread_rwlock_rdlock(&srv->gate);
    bool stopped = __atomic_load_n(&srv->stopped, __ATOMIC_RELAXED);
    if (!stopped) {
        (void)__atomic_add_fetch(&srv->outstanding, 1, __ATOMIC_ACQ_REL);
        srv->cfg.on_request(srv->cfg.user, q);
    }
    (void)pthread_rwlock_unlock(&srv->gate);
    if (stopped) {
        reply_bare(r, ERR_UNAVAILABLE, 0); /* last, since the server may be gone after it */
    }
}

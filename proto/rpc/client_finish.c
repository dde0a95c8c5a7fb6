/* The end of calls: by a reply, a failure or their deadline. */
#include <string.h>

#include "proto/base/mem.h"
#include "proto/rpc/client_internal.h"

#define TICK_MS 10
#define EXPIRE_BATCH 64

struct rpc_call *client_slot_take(struct client_slot *s)
{
    struct rpc_call *call = s->call;
    if (call != NULL) {
        s->call = NULL;
        s->client->waiting--;
    }
    return call;
}

void client_slot_release(struct client_slot *s)
{
    if (s->client->tagged != NULL) {
        s->client->tagged[s->tag & s->client->tagged_mask] = NULL;
    }
    s->next_free = s->client->free;
    s->client->free = s;
}

static enum err reply_decode(nng_msg *m, const struct u128 *id, struct rpc_reply *out)
{
    struct rpc_reply r;
    memset(&r, 0, sizeof(r));
    enum err e = rpc_frame_decode(slice_make(nng_msg_body(m), nng_msg_len(m)), &r.head, &r.meta, &r.attach);
    if (e != OK || !r.head.reply || !u128_eq(&r.head.request_id, id)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    r.msg = m;
    *out = r;
    return OK;
}

void client_call_finish(struct rpc_call *call, enum err status, const struct u128 *id, nng_msg *msg)
{
    struct rpc_reply reply;
    memset(&reply, 0, sizeof(reply));
    if (call != NULL && msg != NULL && status == OK) {
        status = reply_decode(msg, id, &reply);
    }
    if (msg != NULL && reply.msg == NULL) {
        nng_msg_free(msg);
    }
    if (call != NULL) {
        call->status = status;
        call->reply = reply;
        call->done(call);
    }
}

/* With the mutex held: calls past their deadline, at most EXPIRE_BATCH. Over tcp and ipc the slot is free at once. */
static uint32_t expired_collect(struct rpc_client *c, uint64_t now, struct rpc_call **out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n_slots && n < EXPIRE_BATCH; i++) {
        struct client_slot *s = c->slots[i];
        if (s->call != NULL && now >= s->deadline_ms) {
            out[n++] = client_slot_take(s);
            if (c->port == NULL) {
                client_slot_release(s);
            }
        }
    }
    return n;
}

static void calls_fail(struct rpc_call **calls, uint32_t n, enum err status)
{
    for (uint32_t i = 0; i < n; i++) {
        client_call_finish(calls[i], status, NULL, NULL);
    }
}

void client_calls_end(struct rpc_client *c, uint64_t until_ms, enum err status)
{
    struct rpc_call *calls[EXPIRE_BATCH];
    uint32_t n;
    do {
        (void)pthread_mutex_lock(&c->mutex);
        n = expired_collect(c, until_ms, calls);
        (void)pthread_mutex_unlock(&c->mutex);
        calls_fail(calls, n, status);
    } while (n > 0);
}

/* The time at which a call with this deadline is checked. It lies on a grid, so that many different deadlines need
 * few checks. */
uint64_t client_check_ms(uint64_t deadline_ms)
{
    return deadline_ms - deadline_ms % TICK_MS + TICK_MS;
}

/* With the mutex held. */
static uint64_t next_look_ms(const struct rpc_client *c)
{
    uint64_t next = UINT64_MAX;
    for (uint32_t i = 0; i < c->n_slots && c->waiting > 0; i++) {
        const struct client_slot *s = c->slots[i];
        if (s->call != NULL && client_check_ms(s->deadline_ms) < next) {
            next = client_check_ms(s->deadline_ms);
        }
    }
    return next;
}

void client_expire(struct rpc_client *c, uint64_t now_ms)
{
    client_calls_end(c, now_ms, ERR_TIMEOUT);
    (void)pthread_mutex_lock(&c->mutex);
    __atomic_store_n(&c->check_at_ms, next_look_ms(c), __ATOMIC_RELAXED);
    (void)pthread_mutex_unlock(&c->mutex);
}

void client_free(struct rpc_client *c)
{
    if (c->port != NULL) {
        inproc_port_put(c->port);
    }
    for (uint32_t i = 0; i < c->n_slots; i++) {
        mem_free(c->slots[i]);
    }
    (void)pthread_cond_destroy(&c->wake);
    (void)pthread_mutex_destroy(&c->mutex);
    mem_free(c->tagged);
    mem_free(c->slots);
    mem_free(c);
}

#include "proto/rpc/client_internal.h"

#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define INFLIGHT_DEFAULT 4096
#define SLOTS_FIRST 8

/* --- deadlines --- */

static void outstanding_fail(struct rpc_client *c)
{
    client_calls_end(c, UINT64_MAX, ERR_CLOSED);
}

/* --- slots --- */

static struct client_slot *slot_new(struct rpc_client *c)
{
    struct client_slot *s = mem_zalloc(sizeof(*s));
    if (s == NULL) {
        return NULL;
    }
    s->client = c;
    return s;
}

/* With the mutex held. Tags that lie apart in the table do so in a larger one too. */
static enum err tagged_grow(struct rpc_client *c, uint32_t n)
{
    struct client_slot **tagged = mem_calloc(n, sizeof(struct client_slot *));
    TRY_ALLOC(tagged);
    for (uint32_t i = 0; c->tagged != NULL && i <= c->tagged_mask; i++) {
        if (c->tagged[i] != NULL) {
            tagged[c->tagged[i]->tag & (n - 1)] = c->tagged[i];
        }
    }
    mem_free(c->tagged);
    c->tagged = tagged;
    c->tagged_mask = n - 1;
    return OK;
}

/* With the mutex held. A frontend has a client for each node, and most of them have few calls in flight. */
static enum err slots_grow(struct rpc_client *c)
{
    uint32_t room = u32_max(SLOTS_FIRST, 2 * c->slots_room);
    struct client_slot **slots = mem_realloc(c->slots, room * sizeof(struct client_slot *));
    TRY_ALLOC(slots);
    c->slots = slots;
    if (c->port == NULL) {
        TRY(tagged_grow(c, 2 * room));
    }
    c->slots_room = room;
    return OK;
}

/* With the mutex held. */
static enum err slot_get(struct rpc_client *c, struct client_slot **out)
{
    struct client_slot *s = c->free;
    if (s != NULL) {
        c->free = s->next_free;
        *out = s;
        return OK;
    }
    if (c->n_slots == c->slots_max) {
        return ERR_OVERLOAD;
    }
    if (c->n_slots == c->slots_room) {
        TRY(slots_grow(c));
    }
    s = slot_new(c);
    TRY_ALLOC(s);
    c->slots[c->n_slots++] = s;
    *out = s;
    return OK;
}

/* With the mutex held. Tags count up, whatever inflight_max is: one comes again only after 2^31 others, so that a late
 * reply finds no call. */
static uint32_t slot_tag(struct rpc_client *c, struct client_slot *s)
{
    do {
        s->tag = c->next_tag++ & RPC_TAG_MASK;
    } while (c->tagged[s->tag & c->tagged_mask] != NULL);
    c->tagged[s->tag & c->tagged_mask] = s;
    return s->tag;
}

static enum err slot_assign(struct rpc_client *c, struct rpc_call *call, struct client_slot **out, uint64_t *out_tag)
{
    enum err e = ERR_CLOSED;
    (void)pthread_mutex_lock(&c->mutex);
    if (!c->closing) {
        e = slot_get(c, out);
    }
    if (e == OK) {
        struct client_slot *s = *out;
        s->request_id = call->head.request_id;
        s->deadline_ms = clock_mono_ms(clock_system()) + call->timeout_ms;
        s->call = call;
        c->waiting++;
        if (c->port != NULL) {
            c->unreplied++;
        } else {
            *out_tag = slot_tag(c, s);
        }
        if (client_check_ms(s->deadline_ms) < c->check_at_ms) {
            __atomic_store_n(&c->check_at_ms, client_check_ms(s->deadline_ms), __ATOMIC_RELAXED);
            client_timer_wake_at(c->check_at_ms);
        }
    }
    (void)pthread_mutex_unlock(&c->mutex);
    return e;
}

/* The call of a tag, if it still waits; its slot is then free. */
static struct rpc_call *slot_find(struct rpc_client *c, uint64_t tag, struct u128 *out_id)
{
    struct rpc_call *call = NULL;
    (void)pthread_mutex_lock(&c->mutex);
    struct client_slot *s = c->tagged[tag & c->tagged_mask];
    if (s != NULL && s->tag == tag) {
        call = client_slot_take(s);
        *out_id = s->request_id;
        client_slot_release(s);
    }
    (void)pthread_mutex_unlock(&c->mutex);
    return call;
}

/* --- tcp and ipc --- */

static void link_frame(void *user, uint64_t tag, nng_msg *m)
{
    struct u128 id;
    struct rpc_call *call = slot_find(user, tag, &id);
    client_call_finish(call, OK, &id, m);
}

static void link_down(void *user)
{
    outstanding_fail(user);
}

static const struct rpc_redial_ops link_ops = {.on_up = NULL, .on_frame = link_frame, .on_down = link_down};

static void dial_down(void *user, bool was_up)
{
    client_calls_end(user, UINT64_MAX, was_up ? ERR_CLOSED : ERR_UNAVAILABLE);
}

static const struct rpc_dial_ops dial_ops = {.on_frame = link_frame, .on_down = dial_down};

static enum err link_send(struct rpc_client *c, uint64_t tag, nng_msg *m)
{
    struct u128 id;
    enum err e = c->dial != NULL ? rpc_dial_send(c->dial, tag, m) : rpc_redial_send(c->redial, tag, m);
    if (e == OK) {
        return OK;
    }
    nng_msg_free(m);
    /* The link went down meanwhile. If that has failed the call already, `done` was called, and this is no error. */
    if (slot_find(c, tag, &id) == NULL) {
        return OK;
    }
    if (e == ERR_CLOSED) {
        return ERR_UNAVAILABLE;
    }
    return e;
}

static enum err call_send(struct rpc_client *c, struct rpc_call *call)
{
    call->head.reply = false;
    call->head.meta_bytes = (uint32_t)call->meta.n;
    call->head.attach_bytes = (uint32_t)call->attach.n;
    nng_msg *m = rpc_nng_msg(&call->head, call->meta, call->attach);
    TRY_ALLOC(m);
    struct client_slot *s;
    uint64_t tag = 0;
    enum err e = slot_assign(c, call, &s, &tag);
    if (e != OK) {
        nng_msg_free(m);
        return e;
    }
    if (c->port == NULL) {
        return link_send(c, tag, m);
    }
    client_inproc_send(s, m);
    return OK;
}

bool rpc_client_cancel(struct rpc_client *c, const struct rpc_call *call)
{
    bool found = false;
    (void)pthread_mutex_lock(&c->mutex);
    for (uint32_t i = 0; i < c->n_slots && !found; i++) {
        struct client_slot *s = c->slots[i];
        if (s->call == call) {
            found = client_slot_take(s) != NULL;
            if (c->port == NULL) {
                client_slot_release(s);
            }
        }
    }
    (void)pthread_mutex_unlock(&c->mutex);
    return found;
}

enum err rpc_client_send(struct rpc_client *c, struct rpc_call *call)
{
    ASSERT(call->done != NULL);
    if (call->meta.n > RPC_FRAME_BYTES_MAX || call->attach.n > RPC_FRAME_BYTES_MAX ||
        RPC_HEAD_BYTES + call->meta.n + call->attach.n > RPC_FRAME_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (c->port == NULL) {
        if (c->dial != NULL) {
            rpc_dial_use(c->dial, call->timeout_ms);
        } else if (!rpc_redial_is_up(c->redial)) {
            return ERR_UNAVAILABLE;
        }
        return call_send(c, call);
    }
    if (!inproc_port_enter(c->port)) {
        return ERR_UNAVAILABLE;
    }
    enum err e = call_send(c, call);
    if (e != OK) {
        inproc_port_leave(c->port);
    }
    return e;
}

/* --- life --- */

bool rpc_client_connected(const struct rpc_client *c)
{
    if (c->port != NULL) {
        return inproc_port_bound(c->port);
    }
    if (c->dial != NULL) {
        return rpc_dial_state(c->dial, NULL) == RPC_DIAL_UP;
    }
    return rpc_redial_is_up(c->redial);
}

uint64_t rpc_client_connection(const struct rpc_client *c)
{
    uint64_t since_ms;
    if (c->port != NULL) {
        return inproc_port_bound(c->port);
    }
    if (c->dial != NULL) {
        return rpc_dial_state(c->dial, &since_ms) == RPC_DIAL_UP ? since_ms : 0;
    }
    return rpc_redial_connection(c->redial);
}

void rpc_client_use(struct rpc_client *c)
{
    if (c->dial != NULL) {
        rpc_dial_use(c->dial, 0);
    }
}

static enum err dial_connect(struct rpc_client *c, const struct rpc_client_config *cfg, struct buf *why)
{
    const int error = rpc_socket_check(cfg->url);
    if (error != 0) {
        return rpc_socket_error(error, "dial", cfg->url, why);
    }
    TRY(rpc_dial_open(cfg->dialer, &dial_ops, c, &c->dial));
    enum err e = rpc_dial_switch(c->dial, cfg->url);
    if (e != OK) {
        rpc_dial_close(c->dial);
    }
    return e;
}

static enum err client_connect(struct rpc_client *c, const struct rpc_client_config *cfg, struct buf *why)
{
    if (rpc_url_is_inproc(cfg->url)) {
        return inproc_port_get(cfg->url, &c->port);
    }
    TRY(slots_grow(c));
    if (cfg->dialer != NULL) {
        return dial_connect(c, cfg, why);
    }
    struct rpc_redial_config rc = {.kind = cfg->between_nodes ? RPC_REDIAL_STREAM : RPC_REDIAL_NNG_CALLS,
                                   .url = cfg->url,
                                   .ops = &link_ops,
                                   .user = c,
                                   .tls = cfg->tls};
    return rpc_redial_open(&rc, &c->redial, why);
}

static enum err client_start(struct rpc_client *c, const struct rpc_client_config *cfg, struct buf *why)
{
    TRY(client_timer_add(c));
    enum err e = client_connect(c, cfg, why);
    if (e != OK) {
        client_timer_remove(c);
    }
    return e;
}

enum err rpc_client_open(const struct rpc_client_config *cfg, struct rpc_client **out, struct buf *why)
{
    struct rpc_client *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->slots_max = cfg->inflight_max;
    if (c->slots_max == 0) {
        c->slots_max = INFLIGHT_DEFAULT;
    }
    ASSERT(c->slots_max <= RPC_TAG_MASK / 2);
    c->check_at_ms = UINT64_MAX;
    (void)pthread_mutex_init(&c->mutex, NULL);
    (void)pthread_cond_init(&c->wake, NULL);
    enum err e = client_start(c, cfg, why);
    if (e != OK) {
        client_free(c);
        return e;
    }
    *out = c;
    return OK;
}

void rpc_client_close(struct rpc_client *c)
{
    if (c == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&c->mutex);
    c->closing = true;
    (void)pthread_mutex_unlock(&c->mutex);
    client_timer_remove(c);
    if (c->port != NULL) {
        outstanding_fail(c);
        client_inproc_close(c);
        return;
    }
    rpc_redial_close(c->redial); /* replies find their calls until these return */
    rpc_dial_close(c->dial);
    outstanding_fail(c);
    client_free(c);
}

void rpc_reply_fini(struct rpc_reply *r)
{
    if (r->msg != NULL) {
        nng_msg_free(r->msg);
    }
    memset(r, 0, sizeof(*r));
}

/* The relays that call this node, and the draw that gives each site to one of them. */
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/rpc/queue_lease.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/mailbox/pb.h"

#define REQUEST_ARENA_BYTES ((size_t)4 << 20)
/* A relay is left out of the draw after these parts of its lease, but not within PATIENCE_MS_MIN. */
#define SILENT_PARTS 30 /* without a call */
#define FULL_PARTS 10   /* without room */
#define PATIENCE_MS_MIN 1000

static struct taker *taker_find(const struct dispatch *d, uint64_t id)
{
    for (uint32_t i = 0; i < d->n_takers; i++) {
        if (d->takers[i]->id == id) {
            return d->takers[i];
        }
    }
    return NULL;
}

/* Local mail is left to relays that send, as long as there are any. */
struct taker *takers_owner(const struct dispatch *d, uint64_t site)
{
    if (d->n_drawn == 0 && queue_site_is_local(site)) {
        return taker_find(d, queue_site_owner(site, d->drawn_local, d->n_drawn_local));
    }
    return taker_find(d, queue_site_owner(site, d->drawn, d->n_drawn));
}

static enum err taker_new(struct dispatch *d, uint64_t id, struct taker **out)
{
    if (d->n_takers == RELAYS_MAX) {
        return ERR_LIMIT;
    }
    struct taker *t = mem_sparse(1, sizeof(*t) + (SHARDS_MAX + 1) * sizeof(t->lines[0]));
    if (t == NULL) {
        return ERR_NOMEM;
    }
    t->id = id;
    t->full_since_ms = DISPATCH_NEVER;
    hmap_init(&t->rooms);
    list_init(&t->leased);
    list_init(&t->sent);
    for (uint32_t i = 0; i < d->n_shards; i++) {
        line_init(&t->lines[i]);
    }
    d->takers[d->n_takers++] = t;
    *out = t;
    return OK;
}

/* It owns no backlog. The last one takes its place. */
static void taker_free(struct dispatch *d, uint32_t i)
{
    struct taker *t = d->takers[i];
    if (t->call != NULL) {
        d->host.answer(d->host.ctx, t->call, ERR_UNAVAILABLE, slice_str(""));
    }
    offer_free_all(&t->leased);
    offer_free_all(&t->sent);
    rooms_free(t);
    mem_sparse_free(t);
    d->takers[i] = d->takers[--d->n_takers];
}

void takers_free(struct dispatch *d)
{
    while (d->n_takers > 0) {
        taker_free(d, 0);
    }
}

/* --- calls --- */

static void taker_called(struct dispatch *d, struct taker *t, const Pb__ReadQueueTake *take)
{
    d->lease_ms = take->lease_ms;
    t->lease_ms = take->lease_ms;
    t->knows = take->knows;
    t->leaving = take->leaving;
    t->local_only = take->local_only;
    t->got = take->got;
    t->called_ms = d->now.mono_ms;
    t->answer_ms = t->called_ms + u32_min(take->wait_ms, queue_lease_wait_ms(t->lease_ms));
    t->full_since_ms = take->room > 0 ? DISPATCH_NEVER : u64_min(t->full_since_ms, t->called_ms);
    if (t->got == t->batch) {
        offer_free_all(&t->sent);
    }
}

enum err takers_call(struct dispatch *d, void *call, struct slice request)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, REQUEST_ARENA_BYTES);
    TRY(pb_unpack(&pb__read_queue_take__descriptor, request, &arena, &message));
    const Pb__ReadQueueTake *take = (const Pb__ReadQueueTake *)message;
    if (take->relay == 0 || take->lease_ms < DISPATCH_LEASE_MS_MIN) {
        return ERR_INVAL;
    }
    struct taker *t = taker_find(d, take->relay);
    if (t == NULL && take->local_only && d->n_takers >= RELAYS_MAX / 2) { /* relays that send must find a place */
        return ERR_LIMIT;
    }
    if (t == NULL) {
        TRY(taker_new(d, take->relay, &t));
    }
    if (t->call != NULL) {
        answer_without_work(d, t);
    }
    TRY(rooms_give(t, take));
    taker_called(d, t, take);
    t->call = call;
    return OK;
}

/* --- the draw --- */

static uint64_t drawn_until_ms(const struct dispatch *d, const struct taker *t)
{
    uint64_t until_ms = DISPATCH_NEVER;
    if (t->leaving || d->draining) {
        return 0;
    }
    if (t->call == NULL) {
        until_ms = t->answer_ms + u32_max(PATIENCE_MS_MIN, t->lease_ms / SILENT_PARTS);
    }
    if (t->full_since_ms != DISPATCH_NEVER) {
        until_ms = u64_min(until_ms, t->full_since_ms + u32_max(PATIENCE_MS_MIN, t->lease_ms / FULL_PARTS));
    }
    return until_ms;
}

static void owners_draw(struct dispatch *d)
{
    bool changed = false;
    d->n_drawn = d->n_drawn_local = 0;
    for (uint32_t i = 0; i < d->n_takers; i++) {
        struct taker *t = d->takers[i];
        bool drawn = d->now.mono_ms < drawn_until_ms(d, t);
        changed = changed || drawn != t->drawn;
        t->drawn = drawn;
        if (drawn && t->local_only) {
            d->drawn_local[d->n_drawn_local++] = t->id;
        } else if (drawn) {
            d->drawn[d->n_drawn++] = t->id;
        }
    }
    if (changed) {
        backlog_line_up_all(d);
    }
}

/* --- answers --- */

/* A relay that is gone is remembered while its last batch is of any use. */
static uint64_t kept_until_ms(const struct taker *t)
{
    if (t->drawn || t->call != NULL || t->proposals > 0) {
        return DISPATCH_NEVER;
    }
    if (list_empty(&t->sent)) {
        return t->answer_ms + u32_max(PATIENCE_MS_MIN, t->lease_ms / SILENT_PARTS);
    }
    return t->answer_ms + t->lease_ms;
}

/* Returns when it is due again. */
static uint64_t taker_serve(struct dispatch *d, struct taker *t)
{
    if (!t->drawn) {
        answer_release(d, t, &t->leased, 0);
    }
    bool has_work = !list_empty(&t->sent) || !list_empty(&t->leased);
    if (t->call != NULL && (has_work || t->answer_ms <= d->now.mono_ms)) {
        answer_with_work(d, t);
    }
    uint64_t next_ms = t->drawn ? drawn_until_ms(d, t) : kept_until_ms(t);
    if (t->call != NULL) {
        return u64_min(next_ms, t->answer_ms);
    }
    return next_ms;
}

uint64_t takers_run(struct dispatch *d)
{
    uint64_t next_ms = DISPATCH_NEVER;
    owners_draw(d);
    for (uint32_t i = d->n_takers; i-- > 0;) {
        next_ms = u64_min(next_ms, taker_serve(d, d->takers[i]));
        if (kept_until_ms(d->takers[i]) <= d->now.mono_ms) {
            taker_free(d, i);
        }
    }
    return next_ms;
}

/* Fills the room of the calls that wait: one OpQueueBegin for each shard that has work, in a random order. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/base/plant.h"
#include "storage/dispatch/dispatch_internal.h"
#include "storage/dispatch/rows.h"
#include "storage/mailbox/pb.h"

/* Between two rounds. Each takes a snapshot, which makes the store publish its commits (storage/kv/lmdb_txn.c). The
 * first round after a pause begins at once. */
#define REST_MS 2
#define STALL_MS 500
#define REFUSED_PAUSE_MS 20
#define SHARE_MIN 8       /* parcels of a shard or a site in one turn, if there is room: entries should not be tiny */
#define SITES_PER_ENTRY 4 /* where several wait, none fills more than this part of an entry */
#define UNKNOWN_PARTS 5   /* mail with a must that its relay does not know waits for this part of the lease */
#define RESULT_ARENA_BYTES 4096

/* An OpQueueBegin in the making. */
struct choice {
    struct dispatch *d;
    struct dispatch_shard *shard;
    struct taker *taker;
    struct store store;
    uint32_t share; /* offers at most, but for further notices of a message */
    uint32_t n_offers;
    uint32_t n_held;
    Pb__QueueRef held[PICK_HELD_MAX];
};

static uint32_t choice_space(const struct choice *c)
{
    return QUEUE_BATCH_MAX - c->n_offers - c->n_held;
}

/* --- one site --- */

static enum err choose_parcel(struct choice *c, struct room *room, const struct parcel *p)
{
    TRY(offer_add(&c->shard->leasing.offers, &c->store, c->shard->id, p));
    c->n_offers++;
    c->taker->used++;
    room->used++;
    return OK;
}

static bool has_notices_of(const struct choice *c, struct parcel_id id)
{
    LIST_FOREACH (it, &c->shard->leasing.offers) {
        const struct offer *o = offer_of(it);
        if (o->work.parcel->site == QUEUE_SITE_NOTICES && o->ref.account == id.account.v && o->ref.email == id.email) {
            return true;
        }
    }
    return false;
}

/* All notices of a message, also those that are not due yet. Each says when the mail that still waits expires, for the
 * warning of a delay; 0 if none waits. ERR_NOTFOUND: no parcel of the account follows them. */
static enum err choose_notices(struct choice *c, struct room *room, struct parcel_id id)
{
    struct parcel p;
    uint64_t expires_ms = 0;
    if (has_notices_of(c, id)) {
        return OK;
    }
    for (id.number = 0; choice_space(c) > 0; id.number = p.id.number + 1) {
        TRY(parcel_next(&c->store, id, &p));
        if (p.id.email != id.email) {
            break;
        }
        if (!parcel_is_notice(&p.row)) { /* it has a lower number than its notices */
            expires_ms = p.row.expires_ms;
        } else if (p.row.state == PARCEL_READY || p.row.state == PARCEL_WAITING) {
            TRY(choose_parcel(c, room, &p));
            offer_of(c->shard->leasing.offers.prev)->work.expires_ms = expires_ms;
        }
    }
    return OK;
}

static enum err choose_picked(struct choice *c, struct room *room, const struct picked *picked)
{
    struct parcel p;
    for (uint32_t i = 0; i < picked->n; i++) {
        TRY(store_required(parcel_get(&c->store, picked->parcels[i], &p)));
        if (parcel_is_notice(&p.row)) {
            TRY(store_optional(choose_notices(c, room, p.id)));
        } else if (choice_space(c) > 0) {
            TRY(choose_parcel(c, room, &p));
        }
    }
    for (uint32_t i = 0; i < picked->n_held && c->n_held < PICK_HELD_MAX && choice_space(c) > 0; i++) {
        TRY(store_required(parcel_get(&c->store, picked->held[i], &p)));
        c->held[c->n_held++] = rows_ref(&p);
    }
    return OK;
}

static uint32_t site_share(const struct choice *c, const struct room *room)
{
    uint32_t share = u32_min(u32_min(c->share - c->n_offers, choice_space(c)), room->given - room->used);
    if (backlog_any(&c->taker->lines[c->shard->id.v])) {
        return u32_min(share, u32_max(SHARE_MIN, c->share / SITES_PER_ENTRY));
    }
    return share;
}

/* The backlog stays in its list unless it must wait for room, or nothing is left of it. */
static enum err choose_of_site(struct choice *c, struct backlog *b)
{
    struct room *room;
    struct picked picked;
    TRY(rooms_get(c->taker, b->site, &room));
    if (room->used >= room->given) {
        list_remove(&b->link);
        list_push_back(&room->waiting, &b->link);
        return OK;
    }
    const struct pick_request request = {.site = b->site, .wall_ms = c->d->now.wall_ms, .parcels = site_share(c, room)};
    TRY(pick_parcels(&c->store, &request, &b->turns, &picked));
    TRY(choose_picked(c, room, &picked));
    if (!picked.more && picked.n_held == 0 && choice_space(c) > 0) {
        finder_expect(c->shard, picked.next_ms);
        backlog_free(c->d, b);
    }
    return OK;
}

/* --- one shard --- */

/* A backlog has one turn in an entry, since the snapshot would show its parcels again. It waits in `served`. */
static enum err choose_of_shard(struct choice *c, struct list *served)
{
    struct line *line = &c->taker->lines[c->shard->id.v];
    bool stopped;
    TRY(c->d->host.snapshot(c->d->host.ctx, c->shard->id, &c->store));
    TRY(rows_stopped(&c->store, &stopped));
    if (stopped) {
        backlog_free_all(c->d, c->shard);
    }
    for (uint32_t i = 0; i < QUEUE_BATCH_MAX && backlog_any(line) && c->n_offers < c->share && choice_space(c) > 0;
         i++) {
        struct backlog *b = backlog_next(line);
        list_push_back(served, &b->link);
        TRY(choose_of_site(c, b));
    }
    return OK;
}

static void choice_propose(struct choice *c)
{
    struct leasing *l = &c->shard->leasing;
    Pb__OpQueueBegin op = PB__OP_QUEUE_BEGIN__INIT;
    Pb__QueueRef *refs[QUEUE_BATCH_MAX];
    op.holder = c->taker->id;
    op.lease_ms = c->taker->lease_ms;
    op.refs = refs;
    LIST_FOREACH (it, &l->offers) {
        refs[op.n_refs++] = &offer_of(it)->ref;
    }
    for (uint32_t i = 0; i < c->n_held; i++) {
        refs[op.n_refs++] = &c->held[i];
    }
    l->holder = c->taker;
    l->holder->proposals++;
    l->proposed_ms = c->d->now.mono_ms;
    l->stalled = false;
    enum err e = host_propose(c->d, c->shard, PROPOSAL_LEASE, &op.base);
    if (e != OK) {
        host_check(c->d, c->shard, e);
        leasing_done(c->d, c->shard, e, slice_str(""));
    }
}

static void shard_lease(struct dispatch *d, struct dispatch_shard *sh, struct taker *t, uint32_t share)
{
    struct choice c = {.d = d, .shard = sh, .taker = t, .share = share};
    struct list served;
    list_init(&served);
    host_check(d, sh, choose_of_shard(&c, &served)); /* what was chosen before a failure still goes */
    LIST_FOREACH_SAFE (it, &served) {
        backlog_line_up(LIST_ENTRY(it, struct backlog, link), t);
    }
    if (c.n_offers + c.n_held > 0) {
        choice_propose(&c);
    }
    d->lease_rest_until_ms = d->now.mono_ms + REST_MS;
}

/* --- all shards --- */

static bool taker_wants_work(struct dispatch *d, struct taker *t)
{
    if (t->call == NULL) {
        return false;
    }
    if (!t->counted) {
        rooms_count(d, t);
    }
    return t->used < t->given;
}

static uint64_t shard_has_work_ms(const struct dispatch_shard *sh, const struct taker *t)
{
    if (!backlog_any(&t->lines[sh->id.v]) || sh->leasing.holder != NULL) {
        return DISPATCH_NEVER;
    }
    return sh->paused_until_ms;
}

static void taker_fill(struct dispatch *d, struct taker *t)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < d->n_shards; i++) {
        if (shard_has_work_ms(&d->shards[i], t) <= d->now.mono_ms) {
            d->order[n++] = i;
        }
    }
    for (; n > 0 && t->used < t->given; n--) {
        uint64_t next = rng_below(&d->rng, n);
        uint32_t room = t->given - t->used;
        shard_lease(d, &d->shards[d->order[next]], t, u32_min(room, u32_max(SHARE_MIN, room / n)));
        d->order[next] = d->order[n - 1];
    }
}

static void takers_fill(struct dispatch *d)
{
    uint64_t first = rng_below(&d->rng, d->n_takers);
    for (uint32_t i = 0; i < d->n_takers; i++) {
        struct taker *t = d->takers[(first + i) % d->n_takers];
        if (taker_wants_work(d, t)) {
            taker_fill(d, t);
        }
    }
}

static uint64_t next_round_ms(struct dispatch *d)
{
    uint64_t next_ms = DISPATCH_NEVER;
    for (uint32_t i = 0; d->n_backlogs > 0 && i < d->n_takers; i++) {
        if (!taker_wants_work(d, d->takers[i])) {
            continue;
        }
        for (uint32_t k = 0; k < d->n_shards; k++) {
            next_ms = u64_min(next_ms, shard_has_work_ms(&d->shards[k], d->takers[i]));
        }
    }
    return u64_max(next_ms, d->lease_rest_until_ms);
}

/* A shard that cannot commit must not keep a relay's room from the others. Returns when to look again. */
static uint64_t stalls_look(struct dispatch *d)
{
    uint64_t next_ms = DISPATCH_NEVER;
    for (uint32_t i = 0; i < d->n_shards; i++) {
        struct leasing *l = &d->shards[i].leasing;
        if (l->holder == NULL || l->stalled) {
            continue;
        }
        if (l->proposed_ms + STALL_MS <= d->now.mono_ms) {
            l->stalled = true;
            l->holder->counted = false;
        } else {
            next_ms = u64_min(next_ms, l->proposed_ms + STALL_MS);
        }
    }
    return next_ms;
}

uint64_t leasing_run(struct dispatch *d)
{
    if (d->n_backlogs > 0 && d->n_takers > 0 && d->lease_rest_until_ms <= d->now.mono_ms) {
        takers_fill(d);
    }
    uint64_t stall_ms = stalls_look(d);
    return u64_min(stall_ms, next_round_ms(d));
}

/* --- the entry's result --- */

/* Drops the offers that were not leased, and has their sites looked at again. */
static void offers_settle(struct dispatch *d, struct dispatch_shard *sh, struct slice taken)
{
    size_t i = 0;
    LIST_FOREACH_SAFE (it, &sh->leasing.offers) {
        struct offer *o = offer_of(it);
        o->ref.attempt++;
        o->proposed_ms = sh->leasing.proposed_ms;
        if ((i < taken.n && taken.p[i++] != 0) || planted(PLANT_QUEUE_UNLEASED)) {
            continue;
        }
        if (sh->term != 0) {
            backlog_wake(d, sh, o->work.parcel->site);
        }
        sh->paused_until_ms = u64_max(sh->paused_until_ms, d->now.mono_ms + REFUSED_PAUSE_MS);
        offer_free(o);
    }
}

/* Where a DSN goes matters to a notice only, so any relay may have the mail itself. */
static uint32_t flags_needed(const Pb__QueueWork *work)
{
    uint32_t needed = work->message->flags & QUEUE_FLAGS_MUST;
    if (work->parcel->action == PB__QUEUE_ACTION__ACTION_NONE) {
        return needed & ~QUEUE_FLAG_DSN_LEAVES;
    }
    return work->parcel->for_owner ? needed | QUEUE_FLAG_FOR_OWNER : needed;
}

static void offers_hand_over(struct dispatch *d, struct leasing *l)
{
    struct taker *t = l->holder;
    if (d->now.mono_ms - l->proposed_ms > t->lease_ms / 2) { /* too little is left of the leases */
        answer_release(d, t, &l->offers, 0);
    }
    LIST_FOREACH_SAFE (it, &l->offers) {
        if ((flags_needed(&offer_of(it)->work) & ~t->knows) == 0) {
            offer_move(offer_of(it), &t->leased);
        }
    }
    answer_release(d, t, &l->offers, t->lease_ms / UNKNOWN_PARTS);
}

void leasing_done(struct dispatch *d, struct dispatch_shard *sh, enum err status, struct slice result)
{
    struct leasing *l = &sh->leasing;
    struct slice taken = slice_str("");
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, RESULT_ARENA_BYTES);
    if (status == OK && pb_unpack(&pb__op_queue_begin_result__descriptor, result, &arena, &m) == OK) {
        taken = pb_slice(((const Pb__OpQueueBeginResult *)m)->taken);
    }
    offers_settle(d, sh, taken);
    offers_hand_over(d, l);
    l->holder->proposals--;
    l->holder->counted = false;
    l->holder = NULL;
}

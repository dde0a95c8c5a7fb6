/* Change hints wake the connections that watch an account; their sessions then read what changed, unless the hints
 * say it (struct rpc_change).
 *
 * A node sends only the hints of the accounts that this process has registered there (proto/rpc/hint_filter.h). Every
 * call about a watched account registers it, so a session must read the account after it has added its watch.
 *
 * Hints may be lost with a slow subscriber or a broken link. So every second each node says how many it has sent
 * (proto/rpc/transport/frame.h). When this process has counted fewer, or heard nothing for 3 s, it asks for the MODSEQs
 * of the accounts that are watched here and live in shards that the node may lead. So it does when the node's epoch or
 * link has changed, and in a shard whose leader has changed. For that it must know each account's shard: it follows a
 * move by the hint of the old shard, and by the calls that are sent on from there. Each such check also registers the
 * accounts at their present leader.
 *
 * Threads: on_hint and on_link on the transport's, on_source and on_leader on the map's, add and remove on loops, the
 * checker on its own. Accounts are spread over stripes, each with a lock that is held for moments. */
#include <string.h>

#include "frontend/backend/watch_internal.h"
#include "frontend/backend/watch_mute.h"
#include "frontend/net/conn.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"

/* Changes that are remembered of an account: few, and twice as many each time that a session misses one for that. */
#define CHANGES_MIN 8
#define CHANGES_MAX 256

METRIC_COUNTER(metric_hints, "pillarbox_hints_total",
               "Number of account change notifications (hints) received from storage.");
METRIC_GAUGE(metric_watches, "pillarbox_watches", "Number of sessions that are watching an account for changes.");

static struct stripe *stripe_of(struct watch_registry *r, struct account_id a)
{
    return &r->stripes[(a.v * UINT64_C(0x9E3779B97F4A7C15)) >> 58];
}

static struct watched *watched_find(struct stripe *s, struct account_id a)
{
    for (struct hmap_node *n = hmap_first(&s->map, a.v); n != NULL; n = hmap_next(n)) {
        struct watched *w = HMAP_ENTRY(n, struct watched, node);
        if (w->account.v == a.v) {
            return w;
        }
    }
    return NULL;
}

static void watched_wake(struct watched *w)
{
    LIST_FOREACH (it, &w->watches) {
        const struct backend_watch *watch = LIST_ENTRY(it, struct backend_watch, node);
        if (!watch->muted) {
            conn_notify(watch->conn);
        }
    }
}

/* Records where the account lives and what it has reached. False: nothing new. */
static bool watched_advance(struct watched *w, struct shard_id shard, uint64_t modseq)
{
    if (modseq <= w->modseq) {
        return false;
    }
    w->shard = shard;
    __atomic_store_n(&w->modseq, modseq, __ATOMIC_RELEASE);
    return true;
}

/* n: a multiple of the number before. Without memory it stays as it is, and sessions read more often. */
static void changes_resize(struct watched *w, uint32_t n)
{
    struct watched_change *changes = mem_calloc(n, sizeof(*changes));
    if (changes == NULL) {
        return;
    }
    for (uint32_t i = 0; i < w->n_changes; i++) {
        if (w->changes[i].modseq != 0) {
            changes[w->changes[i].modseq % n] = w->changes[i];
        }
    }
    mem_free(w->changes);
    w->changes = changes;
    w->n_changes = n;
}

static void change_append(struct watched *w, const struct rpc_hint *h)
{
    if (h->change.kind == RPC_CHANGE_UNKNOWN) {
        return;
    }
    if (w->n_changes == 0) {
        changes_resize(w, CHANGES_MIN);
    }
    if (w->n_changes > 0) {
        w->changes[h->modseq % w->n_changes] = (struct watched_change){h->modseq, (uint32_t)h->mailbox.v, h->change};
    }
}

static void check_later(struct watch_registry *r, struct shard_id shard)
{
    pthread_mutex_lock(&r->lock);
    watch_missed_shard(r, shard);
    pthread_mutex_unlock(&r->lock);
}

/* Handles a hint without a MODSEQ: the account has left its shard, or its registration is about to expire. The check
 * waits for its next tick, since accounts often move by the thousand. */
static void account_check_later(struct watch_registry *r, struct account_id a)
{
    struct stripe *s = stripe_of(r, a);
    pthread_mutex_lock(&s->lock);
    const struct watched *w = watched_find(s, a);
    const struct shard_id shard = w == NULL ? (struct shard_id){0} : w->shard;
    pthread_mutex_unlock(&s->lock);
    if (w != NULL) {
        check_later(r, shard);
    }
}

/* Wakes the account's sessions if the hint is new. */
static void account_hinted(struct watch_registry *r, const struct rpc_hint *h)
{
    struct stripe *s = stripe_of(r, h->account);
    pthread_mutex_lock(&s->lock);
    struct watched *w = watched_find(s, h->account);
    if (w != NULL && watched_advance(w, h->shard, h->modseq)) {
        change_append(w, h);
        watched_wake(w);
    }
    pthread_mutex_unlock(&s->lock);
}

void watch_account_answered(struct watch_registry *r, struct account_id a, struct shard_id shard, uint64_t modseq)
{
    struct stripe *s = stripe_of(r, a);
    pthread_mutex_lock(&s->lock);
    struct watched *w = watched_find(s, a);
    if (w != NULL && (watched_advance(w, shard, modseq) || w->again)) {
        w->again = false;
        watched_wake(w);
    }
    pthread_mutex_unlock(&s->lock);
}

void watch_account_moved(struct watch_registry *r, struct account_id a, struct shard_id to)
{
    struct stripe *s = stripe_of(r, a);
    pthread_mutex_lock(&s->lock);
    struct watched *w = watched_find(s, a);
    const bool news = w != NULL && w->shard.v != to.v;
    if (news) {
        w->shard = to;
    }
    pthread_mutex_unlock(&s->lock);
    if (news) {
        check_later(r, to);
    }
}

static bool is_watched(struct watch_registry *r, struct account_id a)
{
    struct stripe *s = stripe_of(r, a);
    pthread_mutex_lock(&s->lock);
    const bool found = watched_find(s, a) != NULL;
    pthread_mutex_unlock(&s->lock);
    return found;
}

uint64_t watch_token(struct watch_registry *r, unsigned slot, const struct rpc_head *head)
{
    const uint64_t token = __atomic_load_n(&r->tokens[slot], __ATOMIC_SEQ_CST);
    if (token == 0 || head->shard.v == 0 || (head->method != METHOD_WATCH && !is_watched(r, head->account))) {
        return 0;
    }
    return token;
}

/* --- what the nodes say --- */

void watch_missed_shard(struct watch_registry *r, struct shard_id shard)
{
    bits_set(&r->missed, shard);
    r->missed_any = true;
}

/* Stores the token that the node's heartbeat `h` offers. Returns true if the token has changed, in which case the
 * watched accounts must be registered at that node again. */
static bool token_store(struct watch_registry *r, unsigned slot, const struct rpc_hint *h)
{
    const uint64_t token = h->modseq;
    const bool is_new = __atomic_exchange_n(&r->tokens[slot], token, __ATOMIC_SEQ_CST) != token;
    const bool is_unused = token != 0 && h->mailbox.v != RPC_HINT_FILTERED;
    __atomic_store_n(&r->is_token_unused[slot], is_unused, __ATOMIC_SEQ_CST);
    return is_new;
}

static void heartbeat(struct watch_registry *r, unsigned slot, const struct rpc_hint *h)
{
    struct source *s = &r->sources[slot];
    if (h->shard.v != RPC_HINT_SHARD_ALL) {
        return;
    }
    if (token_store(r, slot, h) || s->epoch != h->epoch || s->counted != h->seq) {
        s->leads_more = s->leads_more || (s->epoch != h->epoch && s->epoch != 0);
        s->gap = true;
        job_wake(&r->job);
    }
    s->epoch = h->epoch;
    s->counted = h->seq;
}

static void on_hint(void *user, unsigned slot, const struct rpc_hint *h)
{
    struct watch_registry *r = user;
    struct source *s = &r->sources[slot];
    pthread_mutex_lock(&r->lock);
    s->heard_ms = clock_mono_ms(r->clock);
    if (h->account.v == 0) {
        heartbeat(r, slot, h);
    } else {
        s->counted++; /* a hint of another epoch: the next heartbeat corrects it */
    }
    pthread_mutex_unlock(&r->lock);
    if (h->account.v == 0) {
        return;
    }
    metric_inc(&metric_hints);
    if (h->modseq == 0) {
        account_check_later(r, h->account);
    } else {
        account_hinted(r, h);
    }
}

static void on_link(void *user, unsigned slot, bool up)
{
    struct watch_registry *r = user;
    (void)up; /* either way hints may have been missed */
    pthread_mutex_lock(&r->lock);
    r->sources[slot].gap = true;
    job_wake(&r->job);
    pthread_mutex_unlock(&r->lock);
}

static void on_source(void *user, unsigned slot, bool open)
{
    struct watch_registry *r = user;
    pthread_mutex_lock(&r->lock);
    r->sources[slot] = (struct source){.open = open, .heard_ms = clock_mono_ms(r->clock)};
    __atomic_store_n(&r->tokens[slot], 0, __ATOMIC_SEQ_CST);
    r->n_sources = u32_max(r->n_sources, slot + 1);
    pthread_mutex_unlock(&r->lock);
}

static void on_leader(void *user, struct shard_id shard)
{
    struct watch_registry *r = user;
    check_later(r, shard);
    job_wake(&r->job);
}

const struct nodes_ops watch_ops = {
    .on_source = on_source, .on_hint = on_hint, .on_link = on_link, .on_leader = on_leader};

/* --- life --- */

enum err watch_registry_open(struct backend *b, struct watch_registry **out)
{
    struct watch_registry *r = mem_zalloc(sizeof(*r));
    TRY_ALLOC(r);
    r->backend = b;
    r->clock = clock_system();
    pthread_mutex_init(&r->lock, NULL);
    for (size_t i = 0; i < WATCH_STRIPES; i++) {
        pthread_mutex_init(&r->stripes[i].lock, NULL);
        hmap_init(&r->stripes[i].map);
    }
    *out = r;
    return OK;
}

void watch_registry_close(struct watch_registry *r)
{
    for (size_t i = 0; i < WATCH_STRIPES; i++) {
        hmap_fini(&r->stripes[i].map);
        pthread_mutex_destroy(&r->stripes[i].lock);
    }
    pthread_mutex_destroy(&r->lock);
    mem_free(r);
}

/* --- watches --- */

static struct watched *watched_make(struct stripe *s, const struct account_ref *a)
{
    struct watched *w = mem_zalloc(sizeof(*w));
    if (w == NULL) {
        return NULL;
    }
    w->account = a->id;
    w->shard = a->shard;
    list_init(&w->watches);
    if (hmap_insert(&s->map, &w->node, a->id.v) != OK) {
        mem_free(w);
        return NULL;
    }
    return w;
}

enum err backend_watch_add(struct backend *b, const struct account_ref *a, struct conn *c, struct backend_watch **out)
{
    struct stripe *s = stripe_of(b->watches, a->id);
    struct backend_watch *watch = mem_zalloc(sizeof(*watch));
    TRY_ALLOC(watch);
    watch->stripe = s;
    watch->registry = b->watches;
    watch->conn = conn_handle_ref(c);
    if (watch->conn == NULL) {
        mem_free(watch);
        return ERR_NOMEM;
    }
    pthread_mutex_lock(&s->lock);
    watch->account = watched_find(s, a->id);
    if (watch->account == NULL) {
        watch->account = watched_make(s, a);
    }
    if (watch->account != NULL) {
        list_push_back(&watch->account->watches, &watch->node);
    }
    pthread_mutex_unlock(&s->lock);
    if (watch->account == NULL) {
        conn_handle_unref(watch->conn);
        mem_free(watch);
        return ERR_NOMEM;
    }
    metric_add(&metric_watches, 1);
    *out = watch;
    return OK;
}

void backend_watch_mute(struct backend_watch *w, bool muted)
{
    if (w == NULL) {
        return;
    }
    pthread_mutex_lock(&w->stripe->lock);
    w->muted = muted;
    pthread_mutex_unlock(&w->stripe->lock);
}

uint64_t backend_watch_modseq(const struct backend_watch *w)
{
    return __atomic_load_n(&w->account->modseq, __ATOMIC_ACQUIRE);
}

bool backend_watch_change(struct backend_watch *w, uint64_t modseq, struct mailbox_id *out_mailbox,
                          struct rpc_change *out)
{
    struct watched *a = w->account;
    struct watched_change c = {.modseq = 0};
    pthread_mutex_lock(&w->stripe->lock);
    if (a->n_changes > 0) {
        c = a->changes[modseq % a->n_changes];
    }
    if (c.modseq > modseq && a->n_changes < CHANGES_MAX) {
        changes_resize(a, 2 * a->n_changes);
    }
    pthread_mutex_unlock(&w->stripe->lock);
    if (c.modseq != modseq) {
        return false;
    }
    out_mailbox->v = c.mailbox;
    *out = c.change;
    return true;
}

void backend_watch_again(struct backend_watch *w)
{
    struct watch_registry *r = w->registry;
    pthread_mutex_lock(&w->stripe->lock);
    w->account->again = true;
    struct shard_id shard = w->account->shard;
    pthread_mutex_unlock(&w->stripe->lock);
    check_later(r, shard);
    job_wake(&r->job);
}

void backend_watch_remove(struct backend_watch *w)
{
    struct stripe *s = w->stripe;
    pthread_mutex_lock(&s->lock);
    list_remove(&w->node);
    if (list_empty(&w->account->watches)) {
        hmap_remove(&s->map, &w->account->node);
        mem_free(w->account->changes);
        mem_free(w->account);
    }
    pthread_mutex_unlock(&s->lock);
    conn_handle_unref(w->conn);
    metric_add(&metric_watches, -1);
    mem_free(w);
}

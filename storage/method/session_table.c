#include "storage/method/session_table.h"

#include <pthread.h>
#include <string.h>

#include "proto/base/hmap.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/method/session_rows.h"

struct session_list {
    struct hmap_node node; /* by the shard alone */
    struct list age;       /* by the time of the update */
    struct shard_id shard;
    uint64_t frontend;
    uint64_t term;
    uint64_t told_ms;
    uint64_t update;  /* the number of the last one with changes; 0: the list came in pages */
    uint64_t next;    /* the number of the next session that begins */
    uint64_t applied; /* of the last update's check */
    size_t bytes;     /* as counted in the table's */
    struct session_rows rows;
    char name[];
};

struct kick {
    struct hmap_node node;
    struct list age;
    uint64_t account;
    uint64_t before_ms;
    uint64_t until_ms;
};

struct session_table {
    pthread_mutex_t lock; /* guards the fields below */
    struct hmap lists;
    struct list lists_by_age; /* oldest first */
    size_t bytes;
    uint64_t partial_until_ms;
    struct hmap kicks;
    struct list kicks_by_age;
};

enum err session_table_new(struct session_table **out)
{
    struct session_table *t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    (void)pthread_mutex_init(&t->lock, NULL);
    hmap_init(&t->lists);
    hmap_init(&t->kicks);
    list_init(&t->lists_by_age);
    list_init(&t->kicks_by_age);
    *out = t;
    return OK;
}

static void list_drop(struct session_table *t, struct session_list *l)
{
    t->bytes -= l->bytes;
    hmap_remove(&t->lists, &l->node);
    list_remove(&l->age);
    session_rows_fini(&l->rows);
    mem_free(l);
}

static void kick_drop(struct session_table *t, struct kick *k)
{
    hmap_remove(&t->kicks, &k->node);
    list_remove(&k->age);
    mem_free(k);
}

void session_table_free(struct session_table *t)
{
    if (t == NULL) {
        return;
    }
    LIST_FOREACH_SAFE (it, &t->lists_by_age) {
        list_drop(t, LIST_ENTRY(it, struct session_list, age));
    }
    LIST_FOREACH_SAFE (it, &t->kicks_by_age) {
        kick_drop(t, LIST_ENTRY(it, struct kick, age));
    }
    hmap_fini(&t->lists);
    hmap_fini(&t->kicks);
    (void)pthread_mutex_destroy(&t->lock);
    mem_free(t);
}

/* This function and the static ones below are called with the lock held. */
static void forget_old(struct session_table *t, uint64_t now_ms)
{
    LIST_FOREACH_SAFE (it, &t->lists_by_age) {
        struct session_list *l = LIST_ENTRY(it, struct session_list, age);
        if (now_ms < l->told_ms + SESSION_LIST_MS) {
            break;
        }
        list_drop(t, l);
    }
    LIST_FOREACH_SAFE (it, &t->kicks_by_age) {
        struct kick *k = LIST_ENTRY(it, struct kick, age);
        if (k->until_ms > now_ms) {
            break;
        }
        kick_drop(t, k);
    }
}

/* --- kicks --- */

static struct kick *kick_find(const struct session_table *t, uint64_t account)
{
    for (struct hmap_node *n = hmap_first(&t->kicks, account); n != NULL; n = hmap_next(n)) {
        struct kick *k = HMAP_ENTRY(n, struct kick, node);
        if (k->account == account) {
            return k;
        }
    }
    return NULL;
}

static enum err kick_add(struct session_table *t, uint64_t account, struct kick **out)
{
    if (t->kicks.count >= SESSION_KICKS_MAX) {
        return ERR_LIMIT;
    }
    struct kick *k = mem_zalloc(sizeof(*k));
    TRY_ALLOC(k);
    k->account = account;
    list_init(&k->age);
    enum err e = hmap_insert(&t->kicks, &k->node, account);
    if (e != OK) {
        mem_free(k);
        return e;
    }
    *out = k;
    return OK;
}

static enum err kick_put(struct session_table *t, uint64_t account, uint64_t before_ms, uint64_t until_ms)
{
    struct kick *k = kick_find(t, account);
    if (k == NULL) {
        TRY(kick_add(t, account, &k));
    }
    if (before_ms > k->before_ms) {
        k->before_ms = before_ms;
    }
    k->until_ms = until_ms;
    list_remove(&k->age);
    list_push_back(&t->kicks_by_age, &k->age);
    return OK;
}

enum err session_table_kick(struct session_table *t, struct account_id a, uint64_t before_ms, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&t->lock);
    forget_old(t, now_ms);
    enum err e = kick_put(t, a.v, before_ms, now_ms + SESSION_KICK_MS);
    (void)pthread_mutex_unlock(&t->lock);
    return e;
}

static bool is_kicked(const struct session_table *t, struct account_id a, uint64_t began_ms, uint64_t now_ms)
{
    const struct kick *k = kick_find(t, a.v);
    return k != NULL && now_ms < k->until_ms && began_ms < k->before_ms;
}

bool session_table_kicked(struct session_table *t, struct account_id a, uint64_t began_ms, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&t->lock);
    bool kicked = is_kicked(t, a, began_ms, now_ms);
    (void)pthread_mutex_unlock(&t->lock);
    return kicked;
}

/* --- lists --- */

/* The shard's list of this frontend, or else of the next one. NULL: there is none. */
static struct session_list *list_from(const struct session_table *t, struct shard_id shard, uint64_t frontend)
{
    struct session_list *first = NULL;
    for (struct hmap_node *n = hmap_first(&t->lists, shard.v); n != NULL; n = hmap_next(n)) {
        struct session_list *l = HMAP_ENTRY(n, struct session_list, node);
        if (l->frontend >= frontend && (first == NULL || l->frontend < first->frontend)) {
            first = l;
        }
    }
    return first;
}

/* NULL: there is none of this term. */
static struct session_list *list_find(struct session_table *t, const struct session_update *r)
{
    forget_old(t, r->now_ms);
    struct session_list *l = list_from(t, r->shard, r->frontend);
    if (l == NULL || l->frontend != r->frontend) {
        return NULL;
    }
    if (l->term != r->term) {
        list_drop(t, l);
        return NULL;
    }
    return l;
}

/* An empty list in the place of `old`, which may be NULL. list_keep follows, also for the result NULL. */
static struct session_list *list_new(struct session_table *t, const struct session_update *r, struct session_list *old)
{
    if (old != NULL) {
        list_drop(t, old);
    }
    struct session_list *l = mem_zalloc(sizeof(*l) + strlen(r->name) + 1);
    if (l == NULL || hmap_insert(&t->lists, &l->node, r->shard.v) != OK) {
        mem_free(l);
        return NULL;
    }
    l->shard = r->shard;
    l->frontend = r->frontend;
    l->term = r->term;
    memcpy(l->name, r->name, strlen(r->name));
    list_init(&l->age);
    return l;
}

/* Adds sessions and renews the list. False: it does not fit, and is gone. */
static bool list_keep(struct session_table *t, const struct session_update *r, struct session_list *l,
                      Pb__SessionRow *const *sessions, size_t n)
{
    bool kept = l != NULL && l->next + n <= UINT32_MAX &&
                session_rows_add(&l->rows, (uint32_t)l->next, sessions, n, r->now_ms) == OK;
    if (kept) {
        t->bytes -= l->bytes;
        l->bytes = sizeof(*l) + strlen(l->name) + l->rows.bytes;
        t->bytes += l->bytes;
        l->next += n;
        l->told_ms = r->now_ms;
        list_remove(&l->age);
        list_push_back(&t->lists_by_age, &l->age);
    }
    if (kept && t->bytes <= SESSION_TABLE_BYTES_MAX) {
        return true;
    }
    if (l != NULL) {
        list_drop(t, l);
    }
    t->partial_until_ms = r->now_ms + SESSION_LIST_MS;
    return false;
}

enum err session_table_put(struct session_table *t, const struct session_update *r, const Pb__ReadSessions *page)
{
    uint64_t first = (uint64_t)page->page * SESSION_PAGE_MAX;
    if (page->n_sessions > SESSION_PAGE_MAX || first + SESSION_PAGE_MAX > UINT32_MAX) {
        return ERR_LIMIT;
    }
    (void)pthread_mutex_lock(&t->lock);
    struct session_list *l = list_find(t, r);
    if (l == NULL || l->update != 0) {
        l = list_new(t, r, l);
    }
    if (l != NULL) {
        session_rows_remove_range(&l->rows, first, page->last ? UINT64_MAX : first + SESSION_PAGE_MAX);
        l->next = first;
    }
    (void)list_keep(t, r, l, page->sessions, page->n_sessions);
    (void)pthread_mutex_unlock(&t->lock);
    return OK;
}

/* The check's snapshot may be older than its index, but is not older than the index of the check before. */
static bool list_holds(const struct session_table *t, struct session_list *l, const struct session_check *check,
                       uint64_t now_ms)
{
    uint64_t seen = l->applied;
    l->applied = check->applied;
    for (size_t i = 0; i < l->rows.n; i++) {
        struct session_row *row = &l->rows.at[i];
        if (t->kicks.count > 0 && is_kicked(t, row->account, u64_minus(now_ms, now_ms - row->began_ms), now_ms)) {
            return false;
        }
        if (row->checked == 0 || row->checked != check->applied) {
            if (!check->holds(check->ctx, row->account, row->version)) {
                return false;
            }
            row->checked = seen;
        }
    }
    return true;
}

static bool list_change(struct session_table *t, const struct session_update *r, uint64_t number,
                        const Pb__SessionChanges *changes, const struct session_check *check)
{
    struct session_list *l = list_find(t, r);
    if (number == 0 || (l != NULL && number <= l->update)) {
        return false;
    }
    if (changes->anew) {
        l = list_new(t, r, l);
    } else if (l == NULL || l->update == 0) {
        return false;
    }
    if (l != NULL) {
        l->update = number;
        session_rows_remove(&l->rows, changes->ended, changes->n_ended);
    }
    return list_keep(t, r, l, changes->begun, changes->n_begun) && list_holds(t, l, check, r->now_ms);
}

bool session_table_change(struct session_table *t, const struct session_update *r, uint64_t number,
                          const Pb__SessionChanges *changes, const struct session_check *check)
{
    (void)pthread_mutex_lock(&t->lock);
    bool holds = list_change(t, r, number, changes, check);
    (void)pthread_mutex_unlock(&t->lock);
    return holds;
}

/* --- listings --- */

static enum err lists_walk(const struct session_table *t, struct session_cursor *at, uint64_t now_ms,
                           enum err (*visit)(void *ctx, const Pb__SessionRow *row), void *ctx)
{
    for (struct session_list *l = list_from(t, at->shard, at->frontend); l != NULL;
         l = l->frontend == UINT64_MAX ? NULL : list_from(t, at->shard, l->frontend + 1)) {
        size_t i = l->frontend == at->frontend ? session_rows_find(&l->rows, at->number) : 0;
        for (; i < l->rows.n && l->term == at->term; i++) {
            /* Another reader may have added the session since now_ms was read. */
            Pb__SessionRow row = session_row_show(&l->rows.at[i], u64_max(now_ms, l->told_ms));
            row.frontend = l->name;
            at->frontend = l->frontend;
            at->number = l->rows.at[i].number;
            TRY(visit(ctx, &row));
        }
    }
    return OK;
}

enum err session_table_walk(struct session_table *t, struct session_cursor *io_at, uint64_t now_ms,
                            enum err (*visit)(void *ctx, const Pb__SessionRow *row), void *ctx)
{
    (void)pthread_mutex_lock(&t->lock);
    forget_old(t, now_ms);
    enum err e = lists_walk(t, io_at, now_ms, visit, ctx);
    (void)pthread_mutex_unlock(&t->lock);
    return e;
}

bool session_table_partial(struct session_table *t, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&t->lock);
    bool partial = now_ms < t->partial_until_ms;
    (void)pthread_mutex_unlock(&t->lock);
    return partial;
}

#include "frontend/net/conn_share.h"

#include "frontend/net/conn_internal.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define SHARE_BYTES_MIN ((uint64_t)1 << 20) /* any transfer fits */

static const uint64_t divisors[CONN_SHARE_KINDS] = {[CONN_SHARE_USER] = 4, [CONN_SHARE_TENANT] = 2};

void conn_shares_init(struct conn_shares *all)
{
    for (enum conn_share_kind kind = 0; kind < CONN_SHARE_KINDS; kind++) {
        hmap_init(&all->of[kind]);
    }
    list_init(&all->exhausted);
}

void conn_shares_fini(struct conn_shares *all)
{
    LIST_FOREACH_SAFE (it, &all->exhausted) {
        conn_share_settle(all, LIST_ENTRY(it, struct conn_share, exhausted));
    }
    for (enum conn_share_kind kind = 0; kind < CONN_SHARE_KINDS; kind++) {
        hmap_fini(&all->of[kind]);
    }
}

struct conn_share *conn_share_find(const struct conn *c, enum conn_share_kind kind)
{
    struct hmap_node *n = hmap_first(&c->loop->budget.shares.of[kind], c->owners[kind]);
    return n == NULL ? NULL : HMAP_ENTRY(n, struct conn_share, node);
}

bool conn_share_has_room(const struct conn_share *s, const struct conn *c, size_t bytes)
{
    const size_t held_bytes = c->shares[s->kind] == s ? c->budget_bytes : 0;
    return s->bytes - held_bytes + bytes <= s->max_bytes;
}

bool conn_share_is_exceeded(const struct conn_share *s)
{
    return s->connections > 1 && s->bytes > s->max_bytes;
}

static void exhausted_add(struct conn_shares *all, struct conn_share *s)
{
    if (list_empty(&s->exhausted)) {
        list_push_back(&all->exhausted, &s->exhausted);
    }
}

void conn_share_await(struct conn_shares *all, struct conn_share *s, struct list *reservation)
{
    list_push_back(&s->waiting, reservation);
    exhausted_add(all, s);
}

static void share_free_if_unused(struct conn_shares *all, struct conn_share *s)
{
    if (s->connections == 0 && list_empty(&s->exhausted)) {
        hmap_remove(&all->of[s->kind], &s->node);
        mem_free(s);
    }
}

void conn_share_settle(struct conn_shares *all, struct conn_share *s)
{
    if (list_empty(&s->waiting) && !conn_share_is_exceeded(s)) {
        list_remove(&s->exhausted);
        share_free_if_unused(all, s);
    }
}

static struct conn_share *share_new(const struct conn *c, enum conn_share_kind kind)
{
    struct conn_share *s = mem_zalloc(sizeof(*s));
    if (s == NULL || hmap_insert(&c->loop->budget.shares.of[kind], &s->node, c->owners[kind]) != OK) {
        mem_free(s);
        return NULL;
    }
    s->kind = kind;
    s->max_bytes = u64_max(c->env->budget->loop_bytes / divisors[kind], SHARE_BYTES_MIN);
    list_init(&s->waiting);
    list_init(&s->exhausted);
    return s;
}

static void share_join(struct conn *c, enum conn_share_kind kind)
{
    struct conn_share *s = conn_share_find(c, kind);
    c->shares[kind] = s != NULL ? s : share_new(c, kind);
    if (c->shares[kind] != NULL) {
        c->shares[kind]->connections++;
    }
}

static void share_charge(struct conn *c, struct conn_share *s, size_t bytes)
{
    struct conn_shares *all = &c->loop->budget.shares;
    s->bytes = s->bytes - c->budget_bytes + bytes;
    if (bytes == 0) {
        c->shares[s->kind] = NULL;
        s->connections--;
        share_free_if_unused(all, s);
    } else if (conn_share_is_exceeded(s)) {
        exhausted_add(all, s);
    }
}

void conn_shares_charge(struct conn *c, size_t bytes)
{
    for (enum conn_share_kind kind = 0; kind < CONN_SHARE_KINDS; kind++) {
        if (c->budget_bytes == 0 && c->owners[kind] != 0) {
            share_join(c, kind);
        }
        if (c->shares[kind] != NULL) {
            share_charge(c, c->shares[kind], bytes);
        }
    }
}

/* Makes and frees the gossip state, and keeps its list of nodes. */
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "storage/node/gossip/gossip_internal.h"

#define PAGE_BYTES_DEFAULT (100 * 1024) /* two of them, and the largest row, fit into a frame */
#define LEVEL_VALID_MS 20000

static size_t member_seek(const struct gossip *x, struct node_id id)
{
    size_t low = 0;
    size_t high = x->n_members;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (x->members[middle]->id.v < id.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct member *member_find(const struct gossip *x, struct node_id id)
{
    const size_t at = member_seek(x, id);
    if (at < x->n_members && x->members[at]->id.v == id.v) {
        return x->members[at];
    }
    return NULL;
}

static enum err member_add(struct gossip *x, struct node_id id, struct member **out)
{
    if ((*out = member_find(x, id)) != NULL) {
        return OK;
    }
    if (x->n_members == GOSSIP_MEMBERS_MAX) {
        return ERR_LIMIT;
    }
    struct member *m = mem_zalloc(sizeof(*m));
    TRY_ALLOC(m);
    const size_t at = member_seek(x, id);
    m->id = m->now.node = id;
    memmove(&x->members[at + 1], &x->members[at], (x->n_members - at) * sizeof(struct member *));
    x->members[at] = *out = m;
    x->n_members++;
    return OK;
}

enum err member_get(struct gossip *x, struct node_id id, struct member **out)
{
    if (id.v <= x->highest.v && member_find(x, id) == NULL) {
        return ERR_NOTFOUND;
    }
    return member_add(x, id, out);
}

static void member_free(struct member *m)
{
    change_forget(&m->health_change);
    change_forget(&m->state_change);
    mem_free(m->health.hears);
    mem_free(m);
}

/* --- the table --- */

/* Forgets the nodes whose rows have left the table. */
static void members_drop(struct gossip *x, const struct gossip_table *table)
{
    size_t n = 0;
    size_t k = 0;
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        while (k < table->n && table->rows[k].id.v < m->id.v) {
            k++;
        }
        if (k == table->n || table->rows[k].id.v == m->id.v || m == x->self) {
            x->members[n++] = m;
        } else {
            member_free(m);
        }
    }
    x->n_members = n;
}

static enum err rows_take(struct gossip *x, const struct gossip_table *table, uint64_t now_ms)
{
    x->n_listed = 0;
    for (size_t i = 0; i < table->n; i++) {
        struct member *m;
        TRY(member_add(x, table->rows[i].id, &m));
        if (!member_is_listed(m)) {
            m->listed_ms = now_ms;
        }
        m->row = table->rows[i];
        x->n_listed += member_is_listed(m);
        x->highest = m->id;
        if (m->row.removed) {
            change_forget(&m->health_change);
            change_forget(&m->state_change);
        }
    }
    return OK;
}

enum err gossip_set_table(struct gossip *x, const struct gossip_table *table, uint64_t now_ms)
{
    members_drop(x, table);
    x->older_programs = table->older_programs;
    snprintf(x->own_rpc, sizeof(x->own_rpc), "%s", table->own_rpc);
    enum err e = rows_take(x, table, now_ms);
    neighbours_plan(x);
    return e;
}

/* --- what is known --- */

struct condition gossip_condition(const struct gossip *x, struct node_id node)
{
    const struct member *m = member_find(x, node);
    if (m != NULL && member_is_listed(m)) {
        return m->now;
    }
    return (struct condition){.node = node};
}

size_t gossip_conditions(const struct gossip *x, struct condition *out, size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i < x->n_members && n < max; i++) {
        if (member_is_listed(x->members[i])) {
            out[n++] = x->members[i]->now;
        }
    }
    return n;
}

bool gossip_asks_all(const struct gossip *x)
{
    return x->asks_all;
}

/* A node that has gone back to an older program makes no health records, and its last one stays. So while there may be
 * such programs, only a node's own answer counts. */
uint8_t gossip_level(const struct gossip *x, struct node_id node, uint64_t now_ms)
{
    const struct member *m = member_find(x, node);
    if (m == NULL) {
        return 0;
    }
    if (m->watch.heard && now_ms < m->watch.heard_ms + LEVEL_VALID_MS) {
        return m->watch.level;
    }
    if (m->now.reached && !x->older_programs) {
        return m->health.level;
    }
    return 0;
}

/* --- life --- */

static enum err gossip_init(struct gossip *x)
{
    list_init(&x->changes.all);
    x->leaders = mem_sparse((size_t)x->cfg.shards_max + 1, sizeof(x->leaders[0]));
    x->members = mem_calloc(GOSSIP_MEMBERS_MAX, sizeof(struct member *));
    x->clocks = mem_calloc(GOSSIP_MEMBERS_MAX, sizeof(x->clocks[0]));
    if (x->leaders == NULL || x->members == NULL || x->clocks == NULL) {
        return ERR_NOMEM;
    }
    TRY(member_add(x, x->cfg.self, &x->self));
    x->self->health = (struct health){.sequence = x->cfg.sequence, .level = x->cfg.level};
    x->self->health.hears = mem_calloc(GOSSIP_HEARS_MAX, sizeof(struct heard));
    TRY_ALLOC(x->self->health.hears);
    change_append(&x->changes, &x->self->health_change, CHANGE_HEALTH);
    x->asks_all = true;
    return OK;
}

enum err gossip_new(const struct gossip_config *cfg, struct gossip **out)
{
    struct gossip *x = mem_zalloc(sizeof(*x));
    TRY_ALLOC(x);
    x->cfg = *cfg;
    if (cfg->page_bytes == 0) {
        x->cfg.page_bytes = PAGE_BYTES_DEFAULT;
    }
    enum err e = gossip_init(x);
    if (e != OK) {
        gossip_free(x);
        return e;
    }
    *out = x;
    return OK;
}

void gossip_free(struct gossip *x)
{
    if (x == NULL) {
        return;
    }
    for (size_t i = 0; i < x->n_members; i++) {
        member_free(x->members[i]);
    }
    tables_fetch_fini(&x->fetch);
    mem_sparse_free(x->leaders);
    mem_free(x->members);
    mem_free(x->clocks);
    mem_free(x);
}

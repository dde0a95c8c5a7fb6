/* Health records: what each node says of itself and of its neighbours. Only the node writes its health record, and only
 * when something in it has changed; the others pass it on. */
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/node/gossip/gossip_internal.h"

#define AHEAD_MS_MAX (INT64_C(1) << 48) /* the sum along the longest way does not overflow */

static void health_publish(struct gossip *x, uint64_t sequence)
{
    x->self->health.sequence = sequence;
    change_append(&x->changes, &x->self->health_change, CHANGE_HEALTH);
}

static const struct heard *heard_find(const struct health *r, struct node_id node)
{
    for (size_t i = 0; i < r->n_hears; i++) {
        if (r->hears[i].node.v == node.v) {
            return &r->hears[i];
        }
    }
    return NULL;
}

/* Returns whether it differs from the last health record. */
static bool heard_make(const struct health *last, const struct member *m, struct heard *out)
{
    const struct watch *w = &m->watch;
    const struct heard *was = heard_find(last, m->id);
    *out = (struct heard){.node = m->id, .has_clock = w->has_clock, .ahead_ms = w->ahead_ms, .ip = w->ip};
    if (was == NULL || strcmp(was->ip.text, w->ip.text) != 0 || was->has_clock != w->has_clock ||
        !clocks_are_near(was->ahead_ms, w->ahead_ms, GOSSIP_CLOCK_STEP_MS)) {
        return true;
    }
    *out = *was;
    return false;
}

void health_update(struct gossip *x, uint64_t now_ms)
{
    struct health *r = &x->self->health;
    const struct condition *own = &x->self->now;
    struct heard hears[GOSSIP_HEARS_MAX];
    size_t n = 0;
    bool news = r->full != own->full || r->damage != own->damage || r->clock_off != own->clock_off ||
                (own->clock_off && !clocks_are_near(r->clock_ms, own->clock_ms, GOSSIP_CLOCK_STEP_MS));
    for (size_t i = 0; i < x->n_members && n < GOSSIP_HEARS_MAX; i++) {
        const struct member *m = x->members[i];
        if (m->row.callable && neighbour_answers(m, now_ms)) {
            news = heard_make(r, m, &hears[n++]) || news;
        }
    }
    if (!news && n == r->n_hears) {
        return;
    }
    r->full = own->full;
    r->damage = own->damage;
    r->clock_off = own->clock_off;
    r->clock_ms = own->clock_ms;
    r->n_hears = n;
    memcpy(r->hears, hears, n * sizeof(hears[0]));
    health_publish(x, r->sequence + 1);
}

/* --- on the wire --- */

static int64_t ahead_bound(int64_t ahead_ms)
{
    return ahead_ms % AHEAD_MS_MAX;
}

static enum err health_copy(const Pb__NodeHealth *from, struct health *out)
{
    const size_t n = size_min(from->n_hears, GOSSIP_HEARS_MAX);
    struct heard *hears = mem_calloc(n + 1, sizeof(*hears));
    TRY_ALLOC(hears);
    for (size_t i = 0; i < n; i++) {
        const Pb__HeardNode *h = from->hears[i];
        hears[i] = (struct heard){{h->node}, h->has_clock, ahead_bound(h->ahead_ms), rpc_ip_parse(h->ip)};
    }
    mem_free(out->hears);
    *out = (struct health){.sequence = from->sequence,
                           .level = (uint8_t)u32_min(from->level, UINT8_MAX),
                           .full = from->full,
                           .damage = from->damage,
                           .clock_off = from->clock_off,
                           .clock_ms = ahead_bound(from->clock_ms),
                           .n_hears = n,
                           .hears = hears};
    return OK;
}

enum err health_take(struct gossip *x, const Pb__NodeHealth *from)
{
    struct member *m;
    enum err e = member_get(x, (struct node_id){from->node}, &m);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    if (from->sequence <= m->health.sequence || m->row.removed) {
        return OK;
    }
    if (m == x->self) { /* an earlier process wrote it, under a clock that was ahead */
        health_publish(x, from->sequence + 1);
        return OK;
    }
    TRY(health_copy(from, &m->health));
    change_append(&x->changes, &m->health_change, CHANGE_HEALTH);
    return OK;
}

enum err health_fill(const struct member *m, struct arena *arena, Pb__NodeHealth **out)
{
    const struct health *r = &m->health;
    Pb__NodeHealth *to = arena_alloc(arena, sizeof(*to));
    Pb__HeardNode *hears = arena_calloc(arena, r->n_hears + 1, sizeof(*hears));
    Pb__HeardNode **list = arena_calloc(arena, r->n_hears + 1, sizeof(Pb__HeardNode *));
    if (to == NULL || hears == NULL || list == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_hears; i++) {
        list[i] = &hears[i];
        pb__heard_node__init(list[i]);
        hears[i].node = r->hears[i].node.v;
        hears[i].has_clock = r->hears[i].has_clock;
        hears[i].ahead_ms = r->hears[i].ahead_ms;
        if ((hears[i].ip = arena_strdup(arena, r->hears[i].ip.text)) == NULL) {
            return ERR_NOMEM;
        }
    }
    pb__node_health__init(to);
    to->node = m->id.v;
    to->sequence = r->sequence;
    to->level = r->level;
    to->full = r->full;
    to->damage = r->damage;
    to->clock_off = r->clock_off;
    to->clock_ms = r->clock_ms;
    to->n_hears = r->n_hears;
    to->hears = list;
    *out = to;
    return OK;
}

/* The answer to MapSince. */
#include <stdio.h>
#include <string.h>

#include "storage/node/gossip/gossip_internal.h"

/* At most, on the wire, without the text of IP addresses. */
#define LEADER_BYTES 30
#define STATE_BYTES 40
#define HEALTH_BYTES 50
#define HEARD_BYTES 30

/* The changes of one answer: those that are wanted from `first` up to `end`. */
struct page {
    bool wanted[CHANGE_KINDS];
    struct list *first;
    struct list *end;
    size_t counts[CHANGE_KINDS];
};

static size_t change_bytes(struct change *c)
{
    if (c->kind == CHANGE_LEADER) {
        return LEADER_BYTES;
    }
    if (c->kind == CHANGE_STATE) {
        return STATE_BYTES + strlen(LIST_ENTRY(c, struct member, state_change)->now.ip.text);
    }
    const struct health *r = &LIST_ENTRY(c, struct member, health_change)->health;
    size_t bytes = HEALTH_BYTES;
    for (size_t i = 0; i < r->n_hears; i++) {
        bytes += HEARD_BYTES + strlen(r->hears[i].ip.text);
    }
    return bytes;
}

static void page_measure(struct gossip *x, const Pb__MapSince *since, struct page *p, Pb__MapChanges *out)
{
    struct list *const all = &x->changes.all;
    const bool any = since->leaders || since->states || since->node_health;
    size_t bytes = 0;
    out->run = x->cfg.run;
    if (since->run == x->cfg.run) {
        out->seq = since->seq;
    }
    p->first = any ? changes_since(&x->changes, out->seq) : all;
    for (p->end = p->first; p->end != all && bytes < x->cfg.page_bytes; p->end = p->end->next) {
        struct change *c = LIST_ENTRY(p->end, struct change, node);
        out->seq = c->seq;
        if (p->wanted[c->kind]) {
            p->counts[c->kind]++;
            bytes += change_bytes(c);
        }
    }
    out->more = p->end != all;
}

static enum err page_alloc(const struct page *p, struct arena *arena, Pb__ReadMapResult *out)
{
    Pb__MapChanges *to = out->changes;
    const size_t n = p->counts[CHANGE_LEADER] + 1;
    to->shards = arena_calloc(arena, n, sizeof(*to->shards));
    to->leaders = arena_calloc(arena, n, sizeof(*to->leaders));
    to->terms = arena_calloc(arena, n, sizeof(*to->terms));
    to->rounds = arena_calloc(arena, n, sizeof(*to->rounds));
    to->node_health = arena_calloc(arena, p->counts[CHANGE_HEALTH] + 1, sizeof(Pb__NodeHealth *));
    out->states = arena_calloc(arena, p->counts[CHANGE_STATE] + 1, sizeof(Pb__NodeState *));
    if (to->shards == NULL || to->leaders == NULL || to->terms == NULL || to->rounds == NULL ||
        to->node_health == NULL || out->states == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static void leader_add(const struct gossip *x, const struct leader *l, Pb__MapChanges *to)
{
    to->shards[to->n_shards++] = (uint32_t)(l - x->leaders);
    to->leaders[to->n_leaders++] = l->node.v;
    to->terms[to->n_terms++] = l->term;
    to->rounds[to->n_rounds++] = l->round;
}

static enum err state_add(const struct condition *c, struct arena *arena, Pb__ReadMapResult *to)
{
    Pb__NodeState *s = arena_alloc(arena, sizeof(*s));
    char *ip = arena_strdup(arena, c->ip.text);
    if (s == NULL || ip == NULL) {
        return ERR_NOMEM;
    }
    pb__node_state__init(s);
    s->node = c->node.v;
    s->down = c->down;
    s->full = c->full;
    s->damage = c->damage;
    s->clock_off = c->clock_off;
    s->clock_ms = c->clock_ms;
    s->ip = ip;
    to->states[to->n_states++] = s;
    return OK;
}

enum err gossip_states(const struct gossip *x, struct arena *arena, Pb__ReadMapResult *out)
{
    if ((out->states = arena_calloc(arena, x->n_members, sizeof(Pb__NodeState *))) == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < x->n_members; i++) {
        if (member_is_listed(x->members[i])) {
            TRY(state_add(&x->members[i]->now, arena, out));
        }
    }
    out->clock_ms = x->self->now.clock_ms;
    return OK;
}

static enum err change_add(const struct gossip *x, struct change *c, struct arena *arena, Pb__ReadMapResult *out)
{
    Pb__MapChanges *to = out->changes;
    if (c->kind == CHANGE_STATE) {
        return state_add(&LIST_ENTRY(c, struct member, state_change)->now, arena, out);
    }
    if (c->kind == CHANGE_HEALTH) {
        return health_fill(LIST_ENTRY(c, struct member, health_change), arena, &to->node_health[to->n_node_health++]);
    }
    leader_add(x, LIST_ENTRY(c, struct leader, change), to);
    return OK;
}

/* A node that has no tables, or whose neighbours of old are all gone, is found by the nodes that have it as theirs. */
static void requester_record(struct gossip *x, const struct tables *have, const Pb__MapSince *since)
{
    if (since->requester_tables > have->version && since->requester != x->cfg.self.v &&
        since->requester_rpc[0] != '\0' && x->n_answering == 0 && x->source.v == 0 && x->fetching.v == 0) {
        x->source.v = since->requester;
        snprintf(x->source_rpc, sizeof(x->source_rpc), "%s", since->requester_rpc);
    }
}

enum err gossip_answer(struct gossip *x, const struct tables *have, const Pb__MapSince *since, struct arena *arena,
                       Pb__ReadMapResult *out)
{
    struct page p = {
        .wanted = {
            [CHANGE_LEADER] = since->leaders, [CHANGE_STATE] = since->states, [CHANGE_HEALTH] = since->node_health}};
    if ((out->changes = arena_alloc(arena, sizeof(*out->changes))) == NULL) {
        return ERR_NOMEM;
    }
    pb__map_changes__init(out->changes);
    requester_record(x, have, since);
    page_measure(x, since, &p, out->changes);
    TRY(page_alloc(&p, arena, out));
    for (struct list *it = p.first; it != p.end; it = it->next) {
        struct change *c = LIST_ENTRY(it, struct change, node);
        if (p.wanted[c->kind]) {
            TRY(change_add(x, c, arena, out));
        }
    }
    out->clock_ms = x->self->now.clock_ms;
    out->changes->members = x->n_listed;
    out->changes->has_time = x->has_time;
    out->changes->misses_requester = gossip_condition(x, (struct node_id){since->requester}).down;
    return tables_answer(have, since->tables, x->cfg.page_bytes, arena, out->changes);
}

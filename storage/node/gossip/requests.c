/* The requests to the neighbours, and their answers. */
#include <string.h>

#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "storage/node/gossip/gossip_internal.h"

#define ANSWER_SLOW_MS 500              /* an answer that took longer says nothing exact about a clock */
#define WALL_MS_MAX (UINT64_C(1) << 47) /* some thousand years */

void gossip_tick(struct gossip *x, const struct gossip_view *view, uint64_t now_ms)
{
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        if (!m->watch.on) {
            continue;
        }
        m->watch.linked = view->link(view->ctx, m->id, &m->watch.ip);
        if (!m->row.callable && m->watch.linked) { /* it cannot be asked: the link has to do */
            m->watch.heard = true;
            m->watch.heard_ms = now_ms;
        }
    }
    neighbours_choose(x, now_ms);
    members_evaluate(x, view, now_ms);
    health_update(x, now_ms);
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        m->pending_request.due = m->watch.on && m->row.callable;
        if (m->watch.on && m->watch.since_ms == now_ms) {
            m->watch.linked = view->link(view->ctx, m->id, &m->watch.ip); /* which opens it */
        }
    }
}

/* --- requests --- */

static void request_init(const struct gossip *x, struct node_id to, struct gossip_request *out)
{
    out->to = to;
    out->to_rpc[0] = '\0';
    pb__read_map__init(&out->map);
    pb__map_since__init(&out->since);
    out->map.since = &out->since;
    out->since.requester = x->cfg.self.v;
}

static bool tables_request(struct gossip *x, const struct tables *have, struct gossip_request *out)
{
    struct member *m = member_find(x, x->source);
    if (x->source.v == 0 || x->fetching.v != 0 || x->fetched != 0 || (m != NULL && m->pending_request.busy)) {
        return false;
    }
    request_init(x, x->source, out);
    memcpy(out->to_rpc, x->source_rpc, sizeof(out->to_rpc));
    out->tables = tables_fetch_ask(&x->fetch, have);
    out->since.tables = &out->tables;
    x->fetching = x->source;
    x->source.v = 0;
    x->source_rpc[0] = '\0';
    return true;
}

static void changes_request(struct gossip *x, const struct tables *have, struct member *m, struct gossip_request *out)
{
    request_init(x, m->id, out);
    out->since.run = m->pending_request.run;
    out->since.seq = m->pending_request.seq;
    out->since.leaders = true;
    out->since.node_health = true;
    if (m->pending_request.tables_version < have->version && !m->watch.older) { /* it may know of no other node */
        memcpy(out->own_rpc, x->own_rpc, sizeof(out->own_rpc));
        out->since.requester_tables = have->version;
        out->since.requester_rpc = out->own_rpc;
    }
    m->pending_request.due = false;
    m->pending_request.busy = true;
}

/* One request to a node is under way at a time, so an answer says by its node what it belongs to. */
bool gossip_next(struct gossip *x, const struct tables *have, struct gossip_request *out)
{
    for (size_t i = 0; i < x->n_members; i++) {
        struct member *m = x->members[i];
        if (m->pending_request.due && !m->pending_request.busy && m->id.v != x->fetching.v) {
            changes_request(x, have, m, out);
            return true;
        }
    }
    return tables_request(x, have, out);
}

void gossip_expect_tables(struct gossip *x, struct node_id from)
{
    x->source = from;
    x->source_rpc[0] = '\0';
}

/* --- answers --- */

static void tables_take(struct gossip *x, struct tables *have, const struct gossip_reply *reply)
{
    enum tables_step step;
    x->fetching.v = 0;
    if (reply->map == NULL || reply->map->changes == NULL) {
        return;
    }
    const Pb__MapChanges *changes = reply->map->changes;
    (void)tables_compare(have, changes->tables_version, changes->tables_digest);
    if (tables_fetch_take(&x->fetch, have, changes, &step) != OK) {
        return; /* the next answer of a neighbour begins it again */
    }
    if (step == TABLES_MORE) {
        gossip_expect_tables(x, reply->from);
    } else if (step == TABLES_READY) {
        x->fetched = changes->tables_version;
    }
}

bool gossip_fetched(struct gossip *x, struct tables *out, uint64_t *out_version)
{
    if (x->fetched == 0) {
        return false;
    }
    *out = x->fetch.draft;
    *out_version = x->fetched;
    x->fetch = (struct tables_fetch){.begun = false};
    x->fetched = 0;
    return true;
}

static enum err node_health_take(struct gossip *x, const Pb__MapChanges *changes)
{
    for (size_t i = 0; i < changes->n_node_health; i++) {
        TRY(health_take(x, changes->node_health[i]));
    }
    return OK;
}

static void changes_take(struct gossip *x, struct tables *have, struct member *m, const Pb__MapChanges *changes)
{
    leaders_take(x, changes);
    if (node_health_take(x, changes) == OK) { /* otherwise they are asked for again */
        const bool advanced = changes->run != m->pending_request.run || changes->seq > m->pending_request.seq;
        m->pending_request.due = m->pending_request.due || (changes->more && advanced);
        m->pending_request.run = changes->run;
        m->pending_request.seq = changes->seq;
    }
    m->watch.misses_us = changes->misses_requester;
    m->pending_request.tables_version = changes->tables_version;
    if (tables_compare(have, changes->tables_version, changes->tables_digest) && x->source.v == 0 &&
        x->fetching.v == 0) {
        gossip_expect_tables(x, m->id);
    }
}

/* An older program answers with its whole map. */
static void whole_map_take(struct gossip *x, struct member *m, const Pb__ReadMapResult *map)
{
    for (size_t i = 0; i < map->n_leaders && i < map->n_terms; i++) {
        leader_see(x, m->id, (uint32_t)i, (struct node_id){map->leaders[i]}, map->terms[i]);
    }
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->node == m->id.v) {
            m->watch.full = map->states[i]->full;
        } else if (map->states[i]->node == x->cfg.self.v) {
            m->watch.misses_us = map->states[i]->down;
        }
    }
}

static void watch_record(struct watch *w, const struct gossip_reply *reply)
{
    const Pb__ReadMapResult *map = reply->map;
    w->heard = true;
    w->heard_ms = reply->now_ms;
    w->level = (uint8_t)u32_min(u32_max(map->level, LEVEL_FIRST), UINT8_MAX);
    w->older = map->changes == NULL;
    /* The oldest programs do not tell their time. */
    if (map->wall_ms != 0 && map->wall_ms <= WALL_MS_MAX && reply->took_ms <= ANSWER_SLOW_MS) {
        w->has_clock = true;
        w->clock_heard_ms = reply->now_ms;
        w->ahead_ms = (int64_t)(map->wall_ms + reply->took_ms / 2) - (int64_t)reply->wall_ms;
    }
}

void gossip_take(struct gossip *x, struct tables *have, const struct gossip_reply *reply)
{
    struct member *m = member_find(x, reply->from);
    if (reply->from.v == x->fetching.v) {
        tables_take(x, have, reply);
        return;
    }
    if (m == NULL) {
        return;
    }
    m->pending_request.busy = false;
    if (reply->map == NULL || !m->watch.on) {
        return;
    }
    watch_record(&m->watch, reply);
    if (reply->map->changes != NULL) {
        changes_take(x, have, m, reply->map->changes);
    } else {
        whole_map_take(x, m, reply->map);
    }
}

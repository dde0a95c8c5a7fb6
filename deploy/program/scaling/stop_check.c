#include "deploy/program/scaling/stop_check.h"

#include "deploy/admin/survey/direct_call.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/config/connections/kubernetes.h"
#include "deploy/program/join/calls.h"
#include "deploy/program/scaling/drain_check.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/rpc/transport/address.h"

#define BEHIND_MAX 4096 /* entries; more than are on their way to a voter of a busy shard */

struct member {
    uint64_t node;
    bool down;
    bool gone; /* it is not to be counted on */
    bool mute; /* it has not told of a shard that it leads */
};

struct members {
    const struct stop_request *request;
    const Pb__ReadMapResult *map;
    struct member *at; /* of map->nodes */
};

/* --- the members --- */

struct answer {
    bool stopping;
    bool older; /* its program does not say */
};

static enum err answer_read(struct rpc_client *client, uint64_t node, struct answer *out)
{
    Pb__ReadMap request = PB__READ_MAP__INIT;
    Pb__MapAbout nothing = PB__MAP_ABOUT__INIT;
    const Pb__ReadMapResult *map;
    SCOPED_ARENA(arena, DIRECT_MAP_BYTES);
    request.about = &nothing;
    request.survey = true;
    TRY(direct_call_map(client, &request, &arena, &map));
    if (map->waiting != NULL || map->node != node) {
        return ERR_UNAVAILABLE;
    }
    *out = (struct answer){.stopping = map->stopping, .older = map->level < LEVEL_STOPPING};
    return OK;
}

static enum err url_ask(const struct verb *v, const char *url, uint64_t node, struct answer *out)
{
    struct rpc_client *client;
    TRY(direct_call_open(url, v->tls, true, &client));
    enum err e = answer_read(client, node, out);
    rpc_client_close(client);
    return e;
}

/* The pods' names go with their Service, and may fail while the API server is away. */
static enum err member_ask(const struct verb *v, const Pb__ReadMapResult *map, const Pb__NodeRow *row,
                           struct answer *out)
{
    char url[RPC_IP_URL_BYTES];
    const struct rpc_ip ip = rpc_ip_parse(verb_node_ip(map, row));
    enum err e = url_ask(v, row->rpc, row->node, out);
    if (e == OK || !rpc_url_same_host(row->rpc, row->peer) || !rpc_url_with_ip(row->rpc, &ip, url)) {
        return e;
    }
    return url_ask(v, url, row->node, out);
}

/* Of a pod that is not down. One with an older program counts as gone if it can be scaled away. */
static bool pod_is_gone(const struct stop_request *r, uint32_t ordinal, const struct answer *a, struct stop_check *io)
{
    io->some_stay = io->some_stay || !a->stopping;
    io->scaled_away += a->stopping && ordinal >= r->pods;
    if (ordinal == 0) {
        io->first_stops = a->stopping;
        io->first_stays = !a->stopping;
    }
    if (r->in_turn) {
        return a->stopping && ordinal > r->ordinal;
    }
    return a->stopping || (a->older && ordinal >= DRAIN_STAYING_MIN);
}

static void members_ask(const struct verb *v, struct members *all, struct stop_check *io)
{
    const struct stop_request *r = all->request;
    for (size_t i = 0; i < all->map->n_nodes; i++) {
        const Pb__NodeRow *row = all->map->nodes[i];
        const bool other = verb_node_is_member(row) && row->node != all->map->node;
        const bool down = verb_node_is_down(all->map, row);
        struct member *m = &all->at[i];
        struct answer a = {.stopping = false};
        uint32_t ordinal;
        *m = (struct member){.node = row->node, .down = down, .gone = down || !other};
        if (!m->gone && kubernetes_ordinal(r->cfg, row->peer, &ordinal)) {
            const bool silent = member_ask(v, all->map, row, &a) != OK;
            io->some_silent = io->some_silent || silent;
            m->gone = silent || pod_is_gone(r, ordinal, &a, io);
        }
    }
}

/* NULL: the table has no such node. */
static struct member *member_find(const struct members *all, uint64_t node)
{
    for (size_t i = 0; i < all->map->n_nodes; i++) {
        if (all->at[i].node == node) {
            return &all->at[i];
        }
    }
    return NULL;
}

/* --- the shards --- */

/* A group that has no majority loses none. One with fewer than three voters has none without any of them, so a
 * restart would wait for ever. */
static bool group_needs_self(const struct members *all, const struct join_server *servers, size_t n)
{
    size_t voters = 0;
    size_t up = 0;
    size_t left = 0;
    bool votes = false;
    for (const struct join_server *s = servers; s < servers + n; s++) {
        const struct member *m = member_find(all, s->node.v);
        votes = votes || (s->voter && s->node.v == all->map->node);
        voters += s->voter;
        up += s->voter && !s->down;
        left += s->voter && !s->down && s->behind <= BEHIND_MAX && m != NULL && !m->gone;
    }
    return votes && up > voters / 2 && left <= voters / 2 && (voters >= 3 || !all->request->restarts);
}

/* A leader that does not answer costs one timeout, however many shards it has. */
static enum stop_cost shard_cost(struct rpc_client *own, const struct members *all, uint32_t shard)
{
    struct join_server servers[NODE_GROUP_SERVERS_MAX];
    size_t n;
    struct member *leader = member_find(all, all->map->leaders[shard]);
    if (leader == NULL || leader->down) {
        return STOP_LEADERLESS;
    }
    if (leader->mute || join_group_read(own, shard, servers, &n) != OK) {
        leader->mute = true;
        return STOP_UNKNOWN;
    }
    return group_needs_self(all, servers, n) ? STOP_MAJORITY : STOP_FREE;
}

static void shards_ask(const struct verb *v, const struct members *all, struct stop_check *io)
{
    struct rpc_client *own;
    if (direct_call_open(v->url, NULL, true, &own) != OK) {
        io->cost = STOP_UNKNOWN;
        return;
    }
    for (uint32_t i = 0; i < all->map->n_leaders && io->cost != STOP_MAJORITY; i++) {
        const enum stop_cost cost = shard_cost(own, all, i);
        if (cost > io->cost) {
            io->cost = cost;
            io->shard = i;
        }
    }
    rpc_client_close(own);
}

struct stop_check stop_check_run(struct verb *v, const struct stop_request *r)
{
    struct stop_check check = {.cost = STOP_FREE, .first_stops = r->ordinal == 0};
    struct members all = {.request = r};
    if (verb_map(v, &all.map) == OK) {
        all.at = arena_calloc(&v->arena, all.map->n_nodes + 1, sizeof(*all.at));
    }
    if (all.at == NULL) {
        return (struct stop_check){.cost = STOP_UNKNOWN, .some_stay = true, .some_silent = true};
    }
    members_ask(v, &all, &check);
    shards_ask(v, &all, &check);
    return check;
}

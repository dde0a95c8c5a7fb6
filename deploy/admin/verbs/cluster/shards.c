#include "deploy/admin/verbs/cluster/shards.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "proto/base/minmax.h"

#define POLL_MS 500
#define SERVERS_MAX 64 /* of a group */

/* --- numbers --- */

enum err verb_shard_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    uint32_t last;
    enum err e = verb_shards(v, &last);
    if (e != OK) {
        return verb_fail_plain(v, e, NULL, CODED("shard.failure shard error", "shard %s: %p"), text, NESTED_ERR(e));
    }
    if (slice_u64(slice_str(text), out) != OK || *out > last) {
        return verb_fail_plain(v, ERR_INVAL, p->name,
                               CODED("no_shard value last", "%s: no such shard; shards are 0 (the directory) to %u"),
                               text, last);
    }
    return OK;
}

enum err verb_account_shard_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    uint32_t last = 0;
    TRY(verb_report(v, verb_shards(v, &last), NULL));
    if (slice_u64(slice_str(text), out) != OK || *out == 0 || *out > last) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("no_account_shard value last", "%s: no such shard for accounts; accounts live in shards 1 to %u"),
            text, last);
    }
    return OK;
}

/* --- the group --- */

enum err verb_shard(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out)
{
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = shard;
    return verb_call(v, (struct shard_id){shard}, (struct account_id){0}, rpc_shard(&req, out));
}

bool verb_shard_has_voter(const Pb__ReadShardResult *s, uint64_t node)
{
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->node == node && s->servers[i]->voter) {
            return true;
        }
    }
    return false;
}

bool verb_shard_whole(const Pb__ReadShardResult *s, const struct verb_unsound *unsound)
{
    bool lacks = false;
    for (size_t i = 0; i < s->n_servers; i++) {
        lacks = lacks || s->servers[i]->down ||
                verb_unsound_health(unsound, s->servers[i]->node, s->shard) > PB__REPLICA_HEALTH__REPLICA_REPAIRING;
    }
    return s->settled && !s->planning && !lacks;
}

/* What a shard's row is made of. */
struct group {
    const Pb__ReadShardResult *shard;
    const struct verb_unsound *unsound;
};

static const char *shard_state(const struct group *g)
{
    if (!g->shard->settled || g->shard->planning) {
        return "changing";
    }
    if (verb_shard_whole(g->shard, g->unsound)) {
        return "settled";
    }
    return "degraded";
}

/* NULL: the replica is sound. */
static const char *server_damage(const struct group *g, const Pb__ShardServer *server)
{
    return verb_health_name(verb_unsound_health(g->unsound, server->node, g->shard->shard));
}

static const struct verb_cell server_cells[] = {
    {"node", CELL_NUMBER, "ID of the node that holds the replica."},
    {"voter", CELL_BOOL,
     "Whether the replica is a Raft voter. If false, it is a standby, which receives the log but does not vote."},
    {"behind", CELL_NUMBER, "Number of log entries by which the replica lags behind the leader."},
    {"down", CELL_BOOL, "Whether the replica's node does not answer the leader."},
    {"damage", CELL_TEXT,
     "Damage state of the replica: `repairing`, `rebuilding`, `damaged` or `disputed` (the shard's replicas differ, "
     "and no majority agrees). Absent if the replica is healthy.",
     .optional = true},
    {NULL},
};

const struct verb_cell verb_shard_cells[] = {
    {"shard", CELL_NUMBER, "Shard number. Shard 0 is the directory shard, which stores domains, aliases and settings."},
    {"leader", CELL_NUMBER, "ID of the node that leads the shard.", .before = "\tleader="},
    {"term", CELL_NUMBER, "Current Raft term of the shard.", .before = "\tterm="},
    {"log", CELL_TEXT, "First and last index of the leader's Raft log.", .before = "\tlog=", .only = FORMS_TEXT},
    {"state", CELL_TEXT, "State of the shard's Raft group: `settled`, `changing` or `degraded`.", .only = FORMS_TEXT},
    {"replicas", CELL_TEXTS, "Replicas of the shard, each as a short text with its node, role and state.",
     .between = "\t", .optional = true, .only = FORMS_TEXT},
    {"settled", CELL_BOOL, "Whether the shard's Raft membership is stable, with no change in progress.",
     .only = FORM_JSON},
    {"servers", CELL_LIST, "Replicas of the shard.", .cells = server_cells},
    {NULL},
};

static void server_rows(struct verb *v, const void *of)
{
    const struct group *g = of;
    const Pb__ReadShardResult *s = g->shard;
    for (size_t i = 0; i < s->n_servers; i++) {
        const Pb__ShardServer *server = s->servers[i];
        VERB_ROW(v, {"node", .number = server->node}, {"voter", .flag = server->voter},
                 {"behind", .number = server->behind}, {"down", .flag = server->down},
                 {"damage", .text = server_damage(g, server)});
    }
}

/* "2=voter(behind 7)(down)(rebuilding)"; NULL without memory. */
static char *server_text(struct verb *v, const struct group *g, const Pb__ShardServer *server)
{
    char behind[32] = "";
    char damage[32] = "";
    if (server_damage(g, server) != NULL) {
        snprintf(damage, sizeof(damage), "(%s)", server_damage(g, server));
    }
    if (server->behind > 0) {
        snprintf(behind, sizeof(behind), "(behind %" PRIu64 ")", server->behind);
    }
    return arena_printf(&v->arena, "%" PRIu64 "=%s%s%s%s", server->node, server->voter ? "voter" : "standby", behind,
                        server->down ? "(down)" : "", damage);
}

void verb_shard_row(struct verb *v, const Pb__ReadShardResult *s, const struct verb_unsound *unsound)
{
    const struct group g = {s, unsound};
    char *servers[SERVERS_MAX];
    char log[48];
    size_t n = size_min(s->n_servers, SERVERS_MAX);
    for (size_t i = 0; i < n; i++) {
        servers[i] = server_text(v, &g, s->servers[i]);
    }
    snprintf(log, sizeof(log), "%" PRIu64 "..%" PRIu64, s->log_first, s->log_last);
    VERB_ROW(v, {"shard", .number = s->shard}, {"leader", .number = s->leader}, {"term", .number = s->term},
             {"log", .text = log}, {"state", .text = shard_state(&g)}, {"replicas", .texts = servers, .n = n},
             {"settled", .flag = s->settled && !s->planning}, {"servers", .rows = server_rows, .of = &g});
}

/* --- changes --- */

static enum err pin_describe(const void *of, struct buf *out)
{
    const Pb__ShardRow *pin = of;
    const char *before = "nodes=";
    for (size_t i = 0; i < pin->n_nodes; i++) {
        TRY(buf_printf(out, "%s%" PRIu64, before, pin->nodes[i]));
        before = ",";
    }
    if (pin->leader == 0) {
        return OK;
    }
    return buf_printf(out, " leader=%" PRIu64, pin->leader);
}

static enum err pin_write(struct verb *v, const char *name, const Pb__OpShardSet *op)
{
    const Pb__ReadMapResult *map;
    Pb__ShardRow before = PB__SHARD_ROW__INIT;
    Pb__ShardRow after = {.n_nodes = op->n_nodes, .nodes = op->nodes, .leader = op->leader};
    TRY(verb_map(v, &map));
    for (size_t i = 0; i < map->n_pins; i++) {
        if (map->pins[i]->shard == op->shard) {
            before = *map->pins[i];
        }
    }
    if (!op->unpin && op->n_nodes == 0) {
        after.n_nodes = before.n_nodes;
        after.nodes = before.nodes;
    }
    if (!op->unpin && op->leader == 0) {
        after.leader = before.leader;
    }
    verb_audit(v, name, verb_text_of(&v->arena, pin_describe, &before), verb_text_of(&v->arena, pin_describe, &after));
    return verb_directory_call(v, rpc_shard_set(op));
}

enum err verb_shard_set(struct verb *v, const Pb__OpShardSet *op)
{
    char name[24];
    snprintf(name, sizeof(name), "shard %u", op->shard);
    enum err e = pin_write(v, name, op);
    if (e == ERR_NOTFOUND) {
        return verb_fail(v, e, NULL,
                         CODED("no_member value", "%s: no such member of the cluster (see `pillarbox ctl node list`)"),
                         name);
    }
    return verb_report(v, e, name);
}

enum err verb_shard_wait(struct verb *v, uint32_t shard, bool (*done)(const Pb__ReadShardResult *s, uint64_t node),
                         uint64_t node)
{
    for (uint64_t shown = 0;; backend_pause(POLL_MS)) {
        const Pb__ReadShardResult *s;
        arena_reset(&v->arena);
        TRY(verb_shard(v, shard, &s));
        uint64_t digest = s->leader;
        for (size_t i = 0; i < s->n_servers; i++) {
            digest = digest * 31 + s->servers[i]->node * 2 + (s->servers[i]->voter != 0);
        }
        if (digest != shown) {
            verb_shard_row(v, s, &(struct verb_unsound){.n = 0});
            verb_flush(v);
            shown = digest;
        }
        if (s->settled && done(s, node)) {
            return OK;
        }
    }
}

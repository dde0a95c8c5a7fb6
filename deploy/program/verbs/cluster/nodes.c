#include "deploy/program/verbs/cluster/nodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/minmax.h"

#define POLL_MS 500
#define SERVERS_MAX 64 /* of a group */

bool verb_node_id(const char *text, uint64_t *out)
{
    char *end;
    *out = strtoull(text, &end, 10);
    if (*out == 0 || *end != '\0' || text[0] < '0' || text[0] > '9') {
        fprintf(stderr, "pillarbox ctl: %s is no node id (see `pillarbox ctl node list`)\n", text);
        return false;
    }
    return true;
}

/* The row that a change is about: by its id or, for a node that is replaced, by its address. NULL: there is none. */
static const Pb__NodeRow *row_find(const Pb__ReadMapResult *map, const Pb__OpNodeSet *op)
{
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        if (!row->removed && (row->node == op->node || (op->replace && strcmp(row->peer, op->peer) == 0))) {
            return row;
        }
    }
    return NULL;
}

static enum err row_describe(const void *of, struct buf *out)
{
    const Pb__NodeRow *row = of;
    if (row == NULL || row->removed) {
        return OK;
    }
    return buf_printf(out, "peer=%s rpc=%s events=%s zone=%s draining=%s", row->peer, row->rpc, row->events, row->zone,
                      row->draining ? "yes" : "no");
}

static Pb__NodeRow row_after(const Pb__NodeRow *before, const Pb__OpNodeSet *op)
{
    Pb__NodeRow row = {.peer = op->peer, .rpc = op->rpc, .events = op->events, .zone = op->zone};
    if (before != NULL && !op->replace) {
        row = *before;
    }
    if (op->zone[0] != '\0' || op->zone_unset) {
        row.zone = op->zone;
    }
    if (op->drain != PB__NODE_MARK__MARK_KEEP) {
        row.draining = op->drain == PB__NODE_MARK__MARK_ON;
    }
    row.removed = op->remove;
    return row;
}

enum err verb_node_write(struct verb *v, const Pb__OpNodeSet *op, ProtobufCMessage **out_reply)
{
    const Pb__ReadMapResult *map;
    const char *subject = op->peer;
    TRY(verb_map(v, &map));
    const Pb__NodeRow *before = row_find(map, op);
    Pb__NodeRow after = row_after(before, op);
    if (op->node != 0) {
        subject = arena_printf(&v->arena, "node %" PRIu64, op->node);
    }
    verb_audit(v, subject, verb_text_of(&v->arena, row_describe, before),
               verb_text_of(&v->arena, row_describe, &after));
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_NODE_SET, &op->base, out_reply);
}

int verb_node_set(struct verb *v, const char *what, Pb__OpNodeSet *op)
{
    char name[24];
    snprintf(name, sizeof(name), "%llu", (unsigned long long)op->node);
    enum err e = verb_node_write(v, op, NULL);
    if (e == ERR_PERM) {
        fprintf(stderr, "pillarbox ctl: %s: no other node could take over what node %s holds\n", what, name);
        return 1;
    }
    if (e == ERR_INVAL && op->zone[0] == '\0') {
        fprintf(stderr, "pillarbox ctl: %s: node %s is in no cluster: it has no cluster.peer_listen\n", what, name);
        return 1;
    }
    if (e == ERR_NOTFOUND) {
        fprintf(stderr, "pillarbox ctl: %s: there is no node %s (see `pillarbox ctl node list`)\n", what, name);
        return 1;
    }
    if (e != OK) {
        return old_level_fail(what, name, e);
    }
    return 0;
}

enum err verb_shard(struct verb *v, uint32_t shard, const Pb__ReadShardResult **out)
{
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    ProtobufCMessage *reply = NULL;
    req.shard = shard;
    enum err e = verb_call(v, (struct shard_id){shard}, (struct account_id){0}, METHOD_SHARD, &req.base, &reply);
    *out = (const Pb__ReadShardResult *)(const void *)reply;
    return e;
}

bool verb_shard_number(struct verb *v, const char *text, uint32_t *out)
{
    char *end;
    uint32_t last = 0;
    enum err e = verb_shards(v, &last);
    if (e != OK) {
        (void)old_fail("shard", text, e);
        return false;
    }
    unsigned long n = strtoul(text, &end, 10);
    if (*end != '\0' || text[0] < '0' || text[0] > '9' || n > last) {
        fprintf(stderr, "pillarbox ctl: %s: shards are 0 (the directory) to %u\n", text, last);
        return false;
    }
    *out = (uint32_t)n;
    return true;
}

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
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_SHARD_SET, &op->base, NULL);
}

int verb_shard_set(struct verb *v, const char *what, const Pb__OpShardSet *op)
{
    char name[16];
    snprintf(name, sizeof(name), "shard %u", op->shard);
    enum err e = pin_write(v, name, op);
    if (e == ERR_NOTFOUND) {
        fprintf(stderr, "pillarbox ctl: %s: %s: no such member of the cluster (see `pillarbox ctl node list`)\n", what,
                name);
        return 1;
    }
    if (e != OK) {
        return old_level_fail(what, name, e);
    }
    return 0;
}

int old_level_fail(const char *what, const char *name, enum err e)
{
    if (e == ERR_UNSUPPORTED) {
        fprintf(stderr,
                "pillarbox ctl: %s: not yet: some node runs an older version (see `pillarbox ctl cluster status`)\n",
                what);
        return 1;
    }
    return old_fail(what, name, e);
}

bool verb_shard_whole(const Pb__ReadShardResult *s)
{
    bool down = false;
    for (size_t i = 0; i < s->n_servers; i++) {
        down = down || s->servers[i]->down;
    }
    return s->settled && !s->planning && !down;
}

static const char *shard_state(const Pb__ReadShardResult *s)
{
    if (!s->settled || s->planning) {
        return "changing";
    }
    if (verb_shard_whole(s)) {
        return "settled";
    }
    return "degraded";
}

static void servers_print(struct verb *v, const void *of)
{
    const Pb__ReadShardResult *s = of;
    for (size_t i = 0; i < s->n_servers; i++) {
        const Pb__ShardServer *server = s->servers[i];
        CTL_ROW(v, {CTL_NUMBER("node", server->node)}, {CTL_BOOL("voter", server->voter)},
                {CTL_NUMBER("behind", server->behind)}, {CTL_BOOL("down", server->down)});
    }
}

/* "2=voter(behind 7)(down)"; NULL without memory. */
static char *server_text(struct verb *v, const Pb__ShardServer *server)
{
    char behind[32] = "";
    if (server->behind > 0) {
        snprintf(behind, sizeof(behind), "(behind %" PRIu64 ")", server->behind);
    }
    return arena_printf(&v->arena, "%" PRIu64 "=%s%s%s", server->node, server->voter ? "voter" : "standby", behind,
                        server->down ? "(down)" : "");
}

void verb_shard_print(struct verb *v, const Pb__ReadShardResult *s)
{
    char *servers[SERVERS_MAX];
    char log[48];
    size_t n = size_min(s->n_servers, SERVERS_MAX);
    for (size_t i = 0; i < n; i++) {
        servers[i] = server_text(v, s->servers[i]);
    }
    snprintf(log, sizeof(log), "%" PRIu64 "..%" PRIu64, s->log_first, s->log_last);
    CTL_ROW(v, {CTL_NUMBER("shard", s->shard)}, {CTL_NUMBER("leader", s->leader), .before = "\tleader="},
            {CTL_NUMBER("term", s->term), .before = "\tterm="},
            {CTL_TEXT("log", log), .before = "\tlog=", .only = CTL_LINES | CTL_TABLE},
            {CTL_TEXT("state", shard_state(s)), .only = CTL_LINES | CTL_TABLE},
            {CTL_TEXTS("replicas", servers, n), .between = "\t", .optional = true, .only = CTL_LINES | CTL_TABLE},
            {CTL_BOOL("settled", s->settled && !s->planning), .only = CTL_JSON},
            {CTL_ROWS("servers", servers_print, s)});
}

int verb_shard_wait(struct verb *v, const char *what, uint32_t shard,
                    bool (*done)(const Pb__ReadShardResult *s, uint64_t arg), uint64_t arg)
{
    uint64_t servers = 0;
    ctl_out_list(v, NULL);
    for (;;) {
        const Pb__ReadShardResult *s;
        enum err e = verb_shard(v, shard, &s);
        if (e != OK) {
            return old_fail(what, "", e);
        }
        uint64_t now = s->leader;
        for (size_t i = 0; i < s->n_servers; i++) {
            now = now * 31 + s->servers[i]->node * 2 + (s->servers[i]->voter != 0);
        }
        if (now != servers) {
            verb_shard_print(v, s);
            fflush(stdout);
        }
        if (s->settled && done(s, arg)) {
            ctl_out_end(v);
            return 0;
        }
        servers = now;
        arena_reset(&v->arena);
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
}

enum err verb_node_holds(struct verb *v, uint64_t node, uint32_t *out_shards)
{
    uint32_t last;
    uint32_t holds = 0;
    TRY(verb_shards(v, &last));
    for (uint32_t i = 0; i <= last; i++) {
        const Pb__ReadShardResult *s;
        TRY(verb_shard(v, i, &s));
        for (size_t j = 0; j < s->n_servers; j++) {
            holds += s->servers[j]->node == node && (i != 0 || s->servers[j]->voter);
        }
    }
    *out_shards = holds;
    return OK;
}

/* ReadMap: the cluster as this node sees it: the leader and the term of each shard, how the members do, and the nodes,
 * settings and pinned shards. Those rows come from the node's replica of the directory, or from the tables that other
 * nodes have given it, whichever is later. */
#include "proto/base/scope.h"
#include "storage/directory/tables.h"
#include "storage/method/node_info.h"
#include "storage/method/process_table.h"
#include "storage/method/read.h"

/* Of the first n shards. */
static enum err fill_shards(struct read_context *rc, size_t n, Pb__ReadMapResult *answer)
{
    answer->leaders = arena_calloc(rc->arena, n, sizeof(*answer->leaders));
    answer->terms = arena_calloc(rc->arena, n, sizeof(*answer->terms));
    if (answer->leaders == NULL || answer->terms == NULL) {
        return ERR_NOMEM;
    }
    answer->n_leaders = n;
    answer->n_terms = n;
    for (uint32_t i = 0; i < n; i++) {
        struct shard_id shard = {i};
        struct node_shard_info info = {0};
        rc->node->shard(rc->node->ctx, shard, &info);
        answer->terms[i] = info.term;
        answer->leaders[i] = rc->node->leader(rc->node->ctx, shard).v;
    }
    return OK;
}

static enum err fill_rows(struct read_context *rc, Pb__TableKind last, Pb__ReadMapResult *answer)
{
    const struct node_info *node = rc->node;
    struct node_shard_info info = {0};
    struct store s = method_store(rc);
    SCOPED(tables_fini) struct tables stored = {.n = 0};
    node->shard(node->ctx, (struct shard_id){0}, &info);
    enum err e = node->tables != NULL ? node->tables(node->ctx, info.applied, last, rc->arena, answer) : ERR_STALE;
    if (e != ERR_STALE) {
        return e;
    }
    if (!info.here) {
        return OK;
    }
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    e = dir_tables_read(&s, last, &stored);
    if (e == ERR_CORRUPT && node->tables != NULL && node->tables(node->ctx, 0, last, rc->arena, answer) == OK) {
        return OK; /* older tables will do until the replica is repaired */
    }
    TRY(e);
    return dir_tables_map(&stored, last, rc->arena, answer);
}

static enum err fill_states(struct read_context *rc, Pb__ReadMapResult *answer)
{
    if (rc->node->states == NULL) {
        return OK;
    }
    return rc->node->states(rc->node->ctx, rc->arena, answer);
}

/* Another node needs nothing but the changes. */
static enum err fill_since(struct read_context *rc, const Pb__MapSince *since, Pb__ReadMapResult *answer)
{
    if (since->requester == 0 && since->leaders && !since->reports && rc->processes != NULL) {
        process_table_note_unreported(rc->processes, rc->now_ms);
    }
    if (since->requester == 0) {
        TRY(fill_shards(rc, 1, answer));
        TRY(fill_rows(rc, PB__TABLE_KIND__TABLE_FACTS, answer));
    }
    return rc->node->changes(rc->node->ctx, since, rc->arena, answer);
}

static bool has_row(const Pb__ReadMapResult *answer, uint64_t node)
{
    for (size_t i = 0; i < answer->n_nodes; i++) {
        if (answer->nodes[i]->node == node) {
            return true;
        }
    }
    return false;
}

static enum err fill_about(struct read_context *rc, const Pb__MapAbout *about, Pb__ReadMapResult *answer)
{
    TRY(fill_shards(rc, 1, answer));
    TRY(fill_rows(rc, PB__TABLE_KIND__TABLE_NODE, answer));
    TRY(fill_states(rc, answer));
    const size_t n_nodes = answer->n_nodes;
    const size_t n_states = answer->n_states;
    answer->n_nodes = answer->n_states = 0;
    for (size_t i = 0; i < n_nodes; i++) {
        Pb__NodeRow *row = answer->nodes[i];
        if (row->node == about->node || row->node == answer->leaders[0] || i + 1 == n_nodes ||
            (!row->removed && strcmp(row->peer, about->peer) == 0)) {
            answer->nodes[answer->n_nodes++] = row;
        }
    }
    for (size_t i = 0; i < n_states; i++) {
        answer->members_up += !answer->states[i]->down;
        if (has_row(answer, answer->states[i]->node)) {
            answer->states[answer->n_states++] = answer->states[i];
        }
    }
    return OK;
}

static enum err fill_asked(struct read_context *rc, const Pb__ReadMap *req, Pb__ReadMapResult *answer)
{
    if (req->since != NULL && rc->node->changes != NULL) {
        return fill_since(rc, req->since, answer);
    }
    if (req->about != NULL) {
        return fill_about(rc, req->about, answer);
    }
    TRY(fill_shards(rc, (size_t)answer->shards + 1, answer));
    TRY(fill_states(rc, answer));
    return fill_rows(rc, req->no_tables ? PB__TABLE_KIND__TABLE_FACTS : PB__TABLE_KIND__TABLE_PIN, answer);
}

static enum err map_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta, struct buf *attach)
{
    const Pb__ReadMap *req = (const Pb__ReadMap *)(const void *)request;
    struct node_facts facts;
    Pb__ReadMapResult answer = PB__READ_MAP_RESULT__INIT;
    (void)attach;
    if (rc->node == NULL) {
        return ERR_UNSUPPORTED;
    }
    rc->node->facts(rc->node->ctx, &facts);
    answer.shards = facts.shards;
    answer.node = facts.id.v;
    answer.level = facts.level;
    answer.wall_ms = facts.wall_ms; /* frontends compute the cluster's time from it and clock_ms */
    answer.cluster_id = pb_bytes(slice_make(facts.cluster_id.b, sizeof(facts.cluster_id.b)));
    answer.stopping = req->survey && rc->node->is_stopping != NULL && rc->node->is_stopping(rc->node->ctx);
    TRY(fill_asked(rc, req, &answer));
    return pb_pack(&answer.base, meta);
}

/* The caller must not pose as a node. */
static enum err map_grant(struct grant_context *g, const void *request)
{
    const Pb__MapSince *since = ((const Pb__ReadMap *)request)->since;
    (void)g;
    return grant_if(since == NULL ||
                    (since->requester == 0 && since->requester_tables == 0 && since->requester_rpc[0] == '\0'));
}

STORAGE_METHOD(map) = {
    .method = METHOD_MAP,
    .grant_check = map_grant,
    .local = true,
    .run = map_run,
};

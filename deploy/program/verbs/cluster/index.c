#include "deploy/program/verbs/cluster/index.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/cluster/nodes.h"

static enum err nodes_find(struct verb *v, struct verb_index *x)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    for (size_t i = 0; i < map->n_nodes && x->n_nodes < DIR_NODES_LIVE_MAX; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        const char *state = verb_node_state(map, row);
        if (!row->removed && row->claim.len > 0) {
            x->nodes[x->n_nodes++] = (struct verb_index_node){
                .id = row->node, .down = strcmp(state, "down") == 0 || strcmp(state, "away") == 0};
        }
    }
    if (x->n_nodes == 0) { /* the first node has not entered itself into the table */
        x->nodes[x->n_nodes++] = (struct verb_index_node){.id = 1};
    }
    return OK;
}

bool verb_index_begin(struct verb *v, const char *what, const char *user, struct verb_index *out)
{
    *out = (struct verb_index){.n_nodes = 0};
    enum err e = nodes_find(v, out);
    if (e != OK) {
        old_fail(what, "", e);
        return false;
    }
    if (user != NULL) {
        e = verb_account(v, user, &out->shard, &out->account);
    }
    if (e != OK) {
        old_missing(what, user, e, VERB_NO_USER);
    }
    return e == OK;
}

enum err verb_index_call(struct verb *v, const struct verb_index_node *node, enum method method,
                         const ProtobufCMessage *request, ProtobufCMessage **out_reply)
{
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    arena_reset(&v->arena);
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, method, request, out_reply);
}

int verb_index_fail(const char *what, const struct verb_index_node *node, const char *why)
{
    fprintf(stderr, "pillarbox ctl: %s: node %" PRIu64 ": %s\n", what, node->id, why);
    return 1;
}

const char *verb_index_why(enum err e)
{
    if (e == ERR_UNSUPPORTED) {
        return "it runs an older version, which has no index, or the node that ctl talks to does";
    }
    if (e == ERR_UNAVAILABLE) {
        return "it does not answer";
    }
    if (e == ERR_STALE) {
        return "it was restarted meanwhile, and has forgotten the request; repeat the command";
    }
    if (e == ERR_NONEMPTY) {
        return "some mail could not be indexed (see index.skipped in its log)";
    }
    return err_text(e);
}

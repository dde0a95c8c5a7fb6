#include "deploy/program/ctl/ctl_index.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_nodes.h"

static enum err nodes_find(struct ctl *c, struct ctl_index *x)
{
    const Pb__ReadMapResult *map;
    TRY(ctl_map(c, &map));
    for (size_t i = 0; i < map->n_nodes && x->n_nodes < DIR_NODES_LIVE_MAX; i++) {
        const Pb__NodeRow *row = map->nodes[i];
        const char *state = ctl_node_state(map, row);
        if (!row->removed && row->claim.len > 0) {
            x->nodes[x->n_nodes++] = (struct ctl_index_node){
                .id = row->node, .down = strcmp(state, "down") == 0 || strcmp(state, "away") == 0};
        }
    }
    if (x->n_nodes == 0) { /* the first node has not entered itself into the table */
        x->nodes[x->n_nodes++] = (struct ctl_index_node){.id = 1};
    }
    return OK;
}

bool ctl_index_begin(struct ctl *c, const char *what, const char *user, struct ctl_index *out)
{
    *out = (struct ctl_index){.n_nodes = 0};
    enum err e = nodes_find(c, out);
    if (e != OK) {
        ctl_fail(what, "", e);
        return false;
    }
    if (user != NULL) {
        e = ctl_account(c, user, &out->shard, &out->account);
    }
    if (e != OK) {
        ctl_missing(what, user, e, CTL_NO_USER);
    }
    return e == OK;
}

enum err ctl_index_call(struct ctl *c, const struct ctl_index_node *node, enum method method,
                        const ProtobufCMessage *request, ProtobufCMessage **out_reply)
{
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    arena_reset(&c->arena);
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, method, request, out_reply);
}

int ctl_index_fail(const char *what, const struct ctl_index_node *node, const char *why)
{
    fprintf(stderr, "pillarbox ctl: %s: node %" PRIu64 ": %s\n", what, node->id, why);
    return 1;
}

const char *ctl_index_why(enum err e)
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

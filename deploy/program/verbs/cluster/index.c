#include "deploy/program/verbs/cluster/index.h"

#include <inttypes.h>
#include <string.h>

#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/verbs/users/account.h"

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

enum err verb_index_begin(struct verb *v, struct verb_index *out)
{
    const char *user = verb_text(v, "address");
    *out = (struct verb_index){.n_nodes = 0};
    TRY(verb_report(v, nodes_find(v, out), NULL));
    if (user == NULL) {
        return OK;
    }
    return verb_missing(v, verb_account(v, user, &out->shard, &out->account), user, VERB_NO_USER);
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

enum err verb_index_report(struct verb *v, const struct verb_index_node *node, enum err e)
{
    static const struct verb_error reasons[] = {
        {ERR_UNSUPPORTED, "it runs an older version, which has no index, or the node that ctl talks to does"},
        {ERR_UNAVAILABLE, "it does not answer"},
        {ERR_STALE, "it was restarted meanwhile, and has forgotten the request; repeat the command"},
        {ERR_NONEMPTY, "some mail could not be indexed (see index.skipped in its log)"},
    };
    const char *why = err_text(e);
    if (e == OK) {
        return OK;
    }
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        if (reasons[i].err == e) {
            why = reasons[i].text;
        }
    }
    return verb_fail(v, e, NULL, "node %" PRIu64 ": %s", node->id, why);
}

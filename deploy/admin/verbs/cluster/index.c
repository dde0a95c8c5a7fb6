#include "deploy/admin/verbs/cluster/index.h"

#include <inttypes.h>

#include "deploy/admin/verbs/accounts/account.h"

enum err verb_index_begin(struct verb *v, struct verb_index *out)
{
    const char *user = verb_text(v, "address");
    *out = (struct verb_index){.shard = {0}};
    TRY(verb_report(v, verb_node_list(v, &out->nodes), NULL));
    if (user == NULL) {
        return OK;
    }
    return verb_missing(v, verb_account(v, user, &out->shard, &out->account), user, VERB_NO_USER);
}

enum err verb_index_call(struct verb *v, const struct verb_node *node, struct method_call call)
{
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    arena_reset(&v->arena);
    return verb_directory_call(v, call);
}

enum err verb_index_report(struct verb *v, const struct verb_node *node, enum err e)
{
    static const struct verb_error reasons[] = {
        {ERR_UNSUPPORTED,
         PHRASE(
             "index.older_node",
             "either this node or the node that ctl is connected to runs an older version, which has no search index")},
        {ERR_UNAVAILABLE, PHRASE("index.no_answer", "it does not answer")},
        {ERR_STALE,
         PHRASE("index.restarted", "the node was restarted meanwhile, and has lost the request; repeat the command")},
        {ERR_NONEMPTY,
         PHRASE("index.skipped", "some mail could not be indexed (see the event index.skipped in the node's log)")},
    };
    const struct phrase *why = phrase_of_error(e);
    if (e == OK) {
        return OK;
    }
    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        if (reasons[i].err == e) {
            why = reasons[i].phrase;
        }
    }
    return verb_fail(v, e, NULL, CODED("index.node_failure node reason", "node %" PRIu64 ": %p"), node->id,
                     NESTED(why));
}
